//! The allocator of every service. Depending on this crate links it in.
//!
//! A replica handles many small parts of messages, which one thread allocates and another frees. The C library's allocator took a third of the apply
//! thread's time. Measured on a stream of orders: 18,400 orders/s with the C library's, 22,900 with mimalloc, and 25,600 with jemalloc, whose build
//! needs `make`.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
