#[tokio::main]
async fn main() -> anyhow::Result<()> {
    mini::inventory::run().await
}
