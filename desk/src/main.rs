//! The `stockmesh-desk` binary.

fn main() -> std::process::ExitCode {
    stockmesh_desk::cli::main(std::env::args_os())
}
