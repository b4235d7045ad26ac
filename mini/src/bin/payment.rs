#[tokio::main]
async fn main() -> anyhow::Result<()> {
    listings::payment::run().await
}
