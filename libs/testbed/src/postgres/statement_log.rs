//! Logs the statements that PostgreSQL completes for a pool.

use std::{
    io, mem,
    net::Ipv4Addr,
    sync::{Arc, Mutex},
};

use sqlx::{
    PgPool,
    postgres::{PgConnectOptions, PgSslMode},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader, copy},
    net::{TcpListener, TcpStream},
    task::JoinSet,
};

/// The type of the server's message after each statement. Its body is the command tag, such as `UPDATE 1`.
const COMMAND_COMPLETE: u8 = b'C';
/// A message's type, and its length without the type.
const HEADER_BYTES: usize = 5;

type Commands = Arc<Mutex<Vec<String>>>;

/// A proxy in front of PostgreSQL. It counts as `pg_stat_statements` does, which a test server need not have.
#[derive(Debug)]
pub struct StatementLog {
    pool: PgPool,
    commands: Commands,
    _serving: JoinSet<()>,
}

impl StatementLog {
    /// For the database and the role of `pool`.
    pub async fn of(pool: &PgPool) -> Self {
        let options = PgConnectOptions::clone(&pool.connect_options());
        let server = (options.get_host().to_owned(), options.get_port());
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let proxy = listener.local_addr().unwrap();
        let options = options.host(&proxy.ip().to_string()).port(proxy.port());
        let options = options.ssl_mode(PgSslMode::Disable);
        let (commands, mut serving) = (Commands::default(), JoinSet::new());
        serving.spawn(serve(listener, server, Arc::clone(&commands)));
        Self {
            pool: pool.options().clone().connect_lazy_with(options),
            commands,
            _serving: serving,
        }
    }

    /// The pool whose statements are logged, with those of all pools that are made from its options.
    pub fn pool(&self) -> &PgPool {
        &self.pool
    }

    /// The statements since the last call, each by its main command, such as `BEGIN`, `SET` or `SELECT`.
    pub fn take(&self) -> Vec<String> {
        mem::take(&mut self.commands.lock().unwrap())
    }

    /// The statements of the cheapest of `runs`. The other runs may also open a connection, or overlap with a poll.
    pub async fn fewest(&self, runs: usize, mut run: impl AsyncFnMut()) -> Vec<String> {
        let mut logs = Vec::new();
        for _ in 0..runs {
            self.take();
            run().await;
            logs.push(self.take());
        }
        logs.into_iter().min_by_key(Vec::len).unwrap_or_default()
    }

    /// How many of the statements since the last [`take`](Self::take) have this command.
    pub fn count(&self, command: &str) -> usize {
        let commands = self.commands.lock().unwrap();
        commands.iter().filter(|it| *it == command).count()
    }
}

async fn serve(listener: TcpListener, server: (String, u16), commands: Commands) {
    let mut connections = JoinSet::new(); // closed with the listener
    while let Ok((client, _)) = listener.accept().await {
        connections.spawn(forward(client, server.clone(), Arc::clone(&commands)));
    }
}

/// A statement is logged before its client gets the answer.
async fn forward(mut client: TcpStream, server: (String, u16), log: Commands) -> io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.split();
    let (from_server, mut to_server) = server.split();
    let mut from_server = BufReader::new(from_server);
    let answers = async {
        loop {
            let (kind, length) = (from_server.read_u8().await?, from_server.read_u32().await?);
            let mut message = [&[kind][..], &length.to_be_bytes()].concat();
            message.resize(1 + length as usize, 0);
            let (_, body) = message.split_at_mut(HEADER_BYTES);
            from_server.read_exact(body).await?;
            if kind == COMMAND_COMPLETE {
                let command = body.iter().take_while(|it| it.is_ascii_uppercase());
                let command = command.copied().map(char::from).collect();
                log.lock().unwrap().push(command);
            }
            to_client.write_all(&message).await?;
        }
    };
    tokio::select! {
        copied = copy(&mut from_client, &mut to_server) => copied.map(drop),
        failed = answers => failed,
    }
}
