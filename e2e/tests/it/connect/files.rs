//! A folder with a CA, certificates and secrets.

use std::fs;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
};
use tempfile::TempDir;

use crate::layers::root;

/// The server certificates that a client must refuse, each with the words of its error.
pub(crate) const WRONG: [(&str, &str); 3] = [
    ("foreign", "is from an unknown CA; check"),
    ("expired", "has expired; renew it, or check"),
    ("otherhost", "is for another host name; check"),
];

/// Has `ca.pem`, `server.pem` and those of [`WRONG`]. Except for the CA, each file has a key and a certificate.
pub(crate) struct Files {
    folder: TempDir,
    ca: CertifiedIssuer<'static, KeyPair>,
}

impl Files {
    pub(crate) fn new() -> Self {
        let files = Self {
            folder: tempfile::tempdir().unwrap(),
            ca: ca("ours"),
        };
        files.write("ca.pem", &files.ca.pem());
        let mut expired = parameters("127.0.0.1");
        expired.not_after = date_time_ymd(2020, 1, 1);
        files.write("server.pem", &issue(&parameters("127.0.0.1"), &files.ca));
        files.write(
            "foreign.pem",
            &issue(&parameters("127.0.0.1"), &ca("foreign")),
        );
        files.write("expired.pem", &issue(&expired, &files.ca));
        files.write(
            "otherhost.pem",
            &issue(&parameters("other.invalid"), &files.ca),
        );
        files
    }

    /// Writes a client's key and certificate, and returns the path.
    pub(crate) fn client(&self, name: &str) -> String {
        self.write(&format!("{name}.pem"), &issue(&parameters(name), &self.ca))
    }

    /// Copies a certificate to the file that a server follows, and returns the path.
    pub(crate) fn serve(&self, name: &str) -> String {
        self.write("served.pem", &fs::read_to_string(self.pem(name)).unwrap())
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        self.path(name)
    }

    pub(crate) fn pem(&self, name: &str) -> String {
        self.path(&format!("{name}.pem"))
    }

    pub(crate) fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// The variables of the example below a heading of docs/operate/connect.md, with these files and a local server.
    pub(crate) fn example(
        &self,
        heading: &str,
        replacements: &[(&str, &str)],
    ) -> Vec<(String, String)> {
        self.example_in("operate/connect.md", heading, replacements)
    }

    /// The same of another page.
    pub(crate) fn example_in(
        &self,
        page: &str,
        heading: &str,
        replacements: &[(&str, &str)],
    ) -> Vec<(String, String)> {
        let page = fs::read_to_string(root().join("docs").join(page)).unwrap();
        let (_, section) = page.split_once(&format!("\n## {heading}\n")).unwrap();
        let block = section.split("```").nth(1).unwrap();
        let mut block = block.replace("/run/secrets/", &self.path(""));
        for (shown, local) in replacements {
            assert!(block.contains(shown), "{heading}: no {shown}");
            block = block.replace(shown, local);
        }
        assert!(
            !block.contains(".com"),
            "tests connect to the loopback only: {block}"
        );
        let pairs = block.lines().filter_map(|line| line.split_once('='));
        pairs
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }
}

fn ca(name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut parameters = parameters(name);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

fn parameters(name: &str) -> CertificateParams {
    let mut parameters = CertificateParams::new([name.to_owned()]).unwrap();
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters
}

fn issue(parameters: &CertificateParams, ca: &CertifiedIssuer<'_, KeyPair>) -> String {
    let key = KeyPair::generate().unwrap();
    key.serialize_pem() + &parameters.signed_by(&key, ca).unwrap().pem()
}
