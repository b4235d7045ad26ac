#[tokio::main]
async fn main() -> anyhow::Result<()> {
    listings::order::run().await
}
