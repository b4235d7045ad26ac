#[tokio::main]
async fn main() -> anyhow::Result<()> {
    mini::payment::run().await
}
