#[tokio::main]
async fn main() -> anyhow::Result<()> {
    listings::inventory::run().await
}
