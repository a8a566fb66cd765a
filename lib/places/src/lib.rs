//! Coordinates of postal codes and towns.
