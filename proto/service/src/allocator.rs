//! The allocator of every service. Depending on this crate links it in.
//!
//! A replica spends its time on many small parts of messages that one thread makes and another drops. The C library's allocator took a
//! third of the time of the apply thread. Measured on a stream of orders: 18,400 orders/s with the C library's, 22,900 with mimalloc,
//! 25,600 with jemalloc, which needs `make` to be built.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
