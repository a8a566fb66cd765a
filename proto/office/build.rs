//! Compiles every `.proto` file below `stockmesh/`. Imported messages of the shared contract are referred to, and not generated again.

#[path = "../build/files.rs"]
mod files;
#[path = "../build/services.rs"]
mod services;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=stockmesh");
    println!("cargo:rerun-if-changed=../stockmesh");
    let mut files = Vec::new();
    files::protos(Path::new("stockmesh"), &mut files)?;
    let mut compiler = protox::Compiler::new([".", ".."])?;
    compiler.include_source_info(true).open_files(files)?;
    // Without the imported files: the desk joins this set to the shared one.
    std::fs::write(PathBuf::from(std::env::var("OUT_DIR")?).join("office.fds"), compiler.encode_file_descriptor_set())?;

    // prost looks into imported messages to choose the derives of ours.
    let mut set = compiler.include_imports(true).file_descriptor_set();
    let mut imported = BTreeSet::new();
    for file in set.file.iter_mut().filter(|file| !file.package().starts_with("stockmesh.office.")) {
        file.service.clear();
        imported.extend(file.package().strip_prefix("stockmesh.").map(str::to_owned));
    }
    let mut config = prost_build::Config::new();
    for package in imported {
        config
            .extern_path(format!(".stockmesh.{package}"), format!("::stockmesh_proto::{}", package.replace('.', "::")));
    }
    config.format(false);
    config.service_generator(Box::new(services::Services::new("stockmesh_proto::streams::Messages")));
    config.compile_fds(set)?;
    Ok(())
}
