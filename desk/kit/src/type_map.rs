//! A map with one value of each type, in which the kit holds the settings and resources of capabilities.
//!
//! Must not know: the types.

use std::any::type_name;
use std::sync::Arc;

use axum::http::Extensions;

/// Values by their type. Clones share the values.
#[derive(Clone, Default)]
pub struct TypeMap(Extensions);

impl TypeMap {
    /// Adds the one value of a type.
    ///
    /// # Panics
    /// When the type has a value already: wrap one of the two in a type of its own.
    pub fn insert<T: Send + Sync + 'static>(&mut self, value: T) {
        assert!(self.0.insert(Arc::new(value)).is_none(), "{} is registered twice", type_name::<T>());
    }

    #[track_caller]
    pub(crate) fn get<T: Send + Sync + 'static>(&self) -> &T {
        let Some(value) = self.0.get::<Arc<T>>() else { panic!("no capability registers {}", type_name::<T>()) };
        value
    }
}
