//! Tests of the layout. They pass with any installed fonts, or none.

use crate::layout::{LEFT, Mark, PAGE_HEIGHT, Page, WIDTH, pages};
use crate::{Address, Column, Error, Fonts, Labelled, Letter};

fn letter(descriptions: impl IntoIterator<Item = String>) -> Letter {
    Letter {
        title: "Order".into(),
        banner: "DRAFT".into(),
        sender: Address { name: "Café Müller".into(), ..Address::default() },
        columns: vec![Column::Wide("Item"), Column::Figure("Amount")],
        rows: descriptions.into_iter().map(|text| vec![text.into(), "1,000,000.00".to_owned().into()]).collect(),
        totals: vec![Labelled::new("Freight", ""), Labelled::new("Total", "€5.00")],
        ..Letter::default()
    }
}

fn count(page: &Page, text: &str) -> usize {
    page.iter().filter(|mark| matches!(mark, Mark::Text { line, .. } if &*line.text == text)).count()
}

#[test]
fn each_page_of_a_table_has_the_banner_headings_and_number_and_each_row_appears_once() {
    for rows in 1..100 {
        let pages = pages(&letter((0..rows).map(|n| format!("Row {n}"))), &mut Fonts::standard().lock()).unwrap();
        for (page, n) in pages.iter().zip(1..) {
            let number = format!("Page {n} of {}", pages.len());
            assert_eq!(["DRAFT", "Item", &number, "Freight"].map(|text| count(page, text)), [1, 1, 1, 0]);
        }
        assert!((0..rows).all(|n| pages.iter().map(|page| count(page, &format!("Row {n}"))).sum::<usize>() == 1));
        let last = pages.last().unwrap();
        assert_eq!((count(last, "Total"), count(last, &format!("Row {}", rows - 1))), (1, 1), "{rows} rows");
    }
}

#[test]
fn long_words_and_cells_stay_within_the_margins() {
    let letter = letter(["W".repeat(300), "line\r\n".repeat(150), "a\u{0}b\u{1c}c\u{2029}d\te".into()]);
    for fonts in [&Fonts::standard(), Fonts::system()] {
        let pages = pages(&letter, &mut fonts.lock()).unwrap();
        assert_eq!(pages.iter().map(|page| count(page, "line")).sum::<usize>(), 150);
        for mark in pages.iter().flatten() {
            if let Mark::Text { x, baseline, line } = mark {
                assert!(*x >= LEFT && x + line.width <= LEFT + WIDTH + 0.1 && *baseline < PAGE_HEIGHT - 50.0);
            }
        }
        assert!(letter.pdf(fonts).unwrap().starts_with(b"%PDF-"));
    }
}

#[test]
fn a_character_without_a_font_is_named() {
    let error = letter(["Tea 茶".into()]).pdf(&Fonts::standard()).unwrap_err();
    assert_eq!(error.to_string(), "no installed font has the character 茶 (U+8336) of \"Tea 茶\"");
    let unassigned = letter(["Tea \u{50000}".into()]).pdf(Fonts::system());
    assert!(matches!(unassigned, Err(Error::NoFont { character: '\u{50000}', .. })));
}

#[test]
fn arabic_runs_from_right_to_left_in_joined_forms_or_is_refused() {
    let style = crate::fonts::Style { size: 9.0, is_bold: false };
    match Fonts::system().lock().wrap("ععع", style, 100.0) {
        Ok(lines) => {
            let [last, middle, first] = &lines[0].glyphs[..] else { panic!("three letters") };
            assert!(first.start == 0 && first.x > last.x);
            assert!(first.glyph_id != middle.glyph_id && middle.glyph_id != last.glyph_id);
        }
        Err(error) => assert!(matches!(error, Error::NoFont { character: 'ع', .. })),
    }
}
