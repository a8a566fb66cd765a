//! Pure rules of replenishment: projected stock, proposals and risks.
