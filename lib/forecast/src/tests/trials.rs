//! Plans from tables.

use super::*;
use crate::trial::{Policy, Rule, Trial};

const MEDIAN: Policy = Policy { lead_days: 14, lead_spread_days: 0, review_days: 7, target: Target::ServiceLevel(0.5) };

/// Weekly sales from 1970-01-01 on.
fn sales(units: &[u32]) -> String {
    let row = |text: String, (week, units): (i64, &u32)| text + &format!("A,x,{},{units}\n", date(7 * week));
    (0..).zip(units).fold("site,item,date,units\n".into(), row)
}

fn read(text: &str, today: i64) -> Trial {
    Trial::read(text.into(), Some(date(today))).unwrap()
}

#[test]
fn an_order_serves_the_week_that_begins_with_its_arrival() {
    let ordered = |stock: u32, day: i64| {
        let mut trial = read(&sales(&[7; 40]), 280);
        trial.read_stock(format!("site,item,units\nA,x,{stock}\nA,dead,0").into()).unwrap();
        trial.read_incoming(format!("site,item,date,units\nA,x,{},7", date(280 + day)).into()).unwrap();
        trial.plan(&MEDIAN, 0)
    };
    assert_eq!(ordered(0, 21).orders, "site,item,units\nA,dead,0\nA,x,7\n");
    // In the first case, a slow second week may leave a unit over.
    assert_eq!([(0, 7), (0, 14), (14, 7), (10, 0)].map(|(stock, day)| ordered(stock, day).units), [6, 0, 0, 4]);
}

#[test]
fn the_form_of_a_file_and_later_sales_change_nothing() {
    let forecasts = |text: &str| read(text, 59).plan(&MEDIAN, 21).forecasts;
    let clean = sales(&[0, 0, 4, 0, 9, 3, 0, 5]);
    let sparse: Vec<&str> = clean.lines().filter(|line| !line.ends_with(",0")).collect();
    let saved = clean.replace("site,item,date,units", "\u{feff}Store,SKU,Week,Qty").replace(',', ";");
    for text in [sparse.join("\r\n"), saved, clean.replace(",9", ",9.0"), sales(&[0, 0, 4, 0, 9, 3, 0, 5, 900, 900])] {
        assert_eq!(forecasts(&text), forecasts(&clean), "{text}");
    }
}

#[test]
fn a_row_with_a_mistyped_year_does_not_extend_the_history() {
    let forecasts = |text: &str| read(text, 91).plan(&MEDIAN, 7).forecasts;
    let clean = sales(&[7; 10]);
    assert_eq!(forecasts(&format!("{clean}A,x,{},7\n", date(14_000))), forecasts(&clean));
}

#[test]
fn a_row_without_units_announces_a_new_item() {
    let plan = read(&format!("{}A,new,{},\n", sales(&[7; 10]), date(70)), 70).plan(&MEDIAN, 7);
    assert!(plan.forecasts.contains("A,new,1970-03-12,7.000,"), "{}", plan.forecasts);
}

#[test]
fn refusals_name_their_cause() {
    for (text, cause) in [
        (sales(&[1]), "two dates"),
        (sales(&[1; 9]) + "A,x,1970-01-09,1", "line 11: 1970-01-09 falls on another weekday"),
        (sales(&[1]) + "A,x,1970-02-01,1", "31 days or more apart"),
        (sales(&[1, 4_000_000_000]), "line 3, units: 4000000000 is beyond"),
        (sales(&[1]) + "A,,1970-01-08,1", "line 3, item: it is empty"),
    ] {
        let message = Trial::read(text.into(), None).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }
    assert!(read(&sales(&[1; 9]), 63).backtest(&MEDIAN, 4).unwrap_err().message.contains("needs 12"));
}

#[test]
fn a_backtest_does_not_see_ahead() {
    let trial = read(&sales(&[[7; 29].as_slice(), &[707]].concat()), 210);
    let outcomes = trial.backtest(&MEDIAN, 4).unwrap();
    assert!(outcomes.iter().all(|outcome| outcome.sold + outcome.lost == 728 && outcome.lost > 600));
    assert_eq!(outcomes.iter().find(|outcome| outcome.rule == Rule::Cover(1.0)).unwrap().lost, 700);
}

#[test]
fn sites_that_differ_only_in_case_are_one_series() {
    let trial = read(&sales(&[10, 12, 11, 9]).replacen("A,x", "a,x", 2), 28);
    assert_eq!(trial.series().iter().map(|series| series.site.as_str()).collect::<Vec<_>>(), ["a"]);
}
