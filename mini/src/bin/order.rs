#[tokio::main]
async fn main() -> anyhow::Result<()> {
    mini::order::run().await
}
