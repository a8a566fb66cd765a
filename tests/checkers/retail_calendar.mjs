// Writes the expected dates of the desk's retail calendar, by a library that knows nothing of us:
//   npm install --prefix calendar retail-calendar@4
//   node tests/checkers/retail_calendar.mjs calendar > desk/core/src/sales/retail_calendar.txt
import { createRequire } from "node:module";
import { resolve } from "node:path";

const { RetailCalendarFactory, WeekCalculation, WeekGrouping } = createRequire(resolve(process.argv[2], "any.js"))("retail-calendar");
const { LastDayNearestEOM, LastDayBeforeEOM } = WeekCalculation;
const groupings = [WeekGrouping.Group544, WeekGrouping.Group454, WeekGrouping.Group445];
const day = (date) => [date.getFullYear(), date.getMonth() + 1, date.getDate()].map((part) => String(part).padStart(2, "0")).join("-");

console.log("# Computed by the npm package retail-calendar, through tests/checkers/retail_calendar.mjs.");
console.log("# long period, last weekday, last month, nearest, period of week 53; the year's first day; each period's last day");
for (const rules of [[2, 6, 1, 1, 12], [3, 7, 12, 0, 11], [1, 5, 8, 1, 1], [3, 6, 12, 1, 12]]) {
  const [longPeriod, lastDayOfWeek, lastMonth, nearest, leapPeriod] = rules;
  const options = {
    weekGrouping: groupings[longPeriod - 1], lastDayOfWeek, lastMonthOfYear: lastMonth - 1,
    weekCalculation: nearest ? LastDayNearestEOM : LastDayBeforeEOM, addLeapWeekToMonth: leapPeriod - 1,
  };
  for (let year = 2010; year < 2040; year += 1) {
    const { months } = new RetailCalendarFactory(options, year);
    console.log([...rules, day(months[0].gregorianStartDate), ...months.map((month) => day(month.gregorianEndDate))].join(" "));
  }
}
