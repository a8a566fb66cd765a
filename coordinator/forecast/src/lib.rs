//! Pure forecasts of demand, with their spread.
