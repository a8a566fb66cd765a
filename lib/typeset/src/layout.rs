//! Places a letter's parts on A4 pages. Positions are in points from the upper left corner.
//!
//! Must not know: the PDF format.

use crate::fonts::{Line, Style, Typeface};
use crate::{Address, Cell, Column, Error, Labelled, Letter};

pub const PAGE_WIDTH: f32 = 595.0;
pub const PAGE_HEIGHT: f32 = 842.0;
pub const LEFT: f32 = 50.0;
pub const WIDTH: f32 = 495.0;
pub const LOGO_HEIGHT: f32 = 44.0;
/// Width of the sender, the facts and an address.
pub const HALF: f32 = 225.0;
const RIGHT: f32 = LEFT + WIDTH;
const MIDDLE: f32 = RIGHT - HALF;
const TOP: f32 = 48.0;
/// High enough for the footer to fit on US Letter paper too.
const BOTTOM: f32 = 750.0;
const GAP: f32 = 12.0;
const LABEL_WIDTH: f32 = 85.0;
/// Widest column of figures.
const FIGURE_WIDTH: f32 = 95.0;
/// Height of a line, as a multiple of its font's size.
const LEADING: f32 = 1.45;

const TITLE: Style = Style { size: 18.0, is_bold: true };
const LARGE: Style = Style { size: 12.0, is_bold: true };
const BOLD: Style = Style { size: 9.0, is_bold: true };
const BODY: Style = Style { size: 9.0, is_bold: false };
const SMALL: Style = Style { size: 7.5, is_bold: false };

/// Something on a page. A rule spans the width of the text.
pub enum Mark {
    Text { x: f32, baseline: f32, line: Line },
    Rule { y: f32, thickness: f32 },
    Logo { y: f32 },
}

pub type Page = Vec<Mark>;

#[derive(Clone, Copy)]
enum Edge {
    Left(f32),
    Right(f32),
}

/// Lines below each other.
#[derive(Clone)]
struct Block(Edge, Vec<Line>);

/// The font size of each line of blocks that stand side by side.
fn sizes(blocks: &[Block]) -> impl Iterator<Item = f32> {
    (0..).map_while(|n: usize| {
        blocks.iter().filter_map(|Block(_, lines)| Some(lines.get(n)?.style.size)).reduce(f32::max)
    })
}

fn height(blocks: &[Block]) -> f32 {
    sizes(blocks).sum::<f32>() * LEADING
}

/// Places the `n`th line of each block.
fn place(page: &mut Page, blocks: &[Block], n: usize, baseline: f32) {
    for Block(edge, lines) in blocks {
        let Some(line) = lines.get(n).cloned() else { continue };
        let x = match *edge {
            Edge::Left(x) => x + line.indent,
            Edge::Right(x) => x - line.width,
        };
        page.push(Mark::Text { x, baseline, line });
    }
}

fn filled(all: &[Labelled]) -> impl Iterator<Item = &Labelled> {
    all.iter().filter(|one| !one.text.trim().is_empty())
}

/// Pages that are being filled from the top.
struct Layout<'a> {
    typeface: &'a mut Typeface,
    finished: Vec<Page>,
    page: Page,
    y: f32,
    banner: Vec<Block>,
    /// The table's headings, while the table lasts.
    headings: Vec<Block>,
}

impl Layout<'_> {
    fn rule(&mut self, thickness: f32) {
        self.page.push(Mark::Rule { y: self.y + 3.0, thickness });
        self.y += 6.0 + thickness;
    }

    /// Places blocks above a rule, without a page break.
    fn header(&mut self, blocks: &[Block], thickness: f32) {
        for (n, size) in sizes(blocks).enumerate() {
            place(&mut self.page, blocks, n, self.y + size);
            self.y += size * LEADING;
        }
        self.rule(thickness);
    }

    fn begin_page(&mut self) {
        self.y = TOP;
        if height(&self.banner) > 0.0 {
            self.rule(2.0);
            self.header(&self.banner.clone(), 2.0);
            self.y += GAP;
        }
        if !self.headings.is_empty() {
            self.header(&self.headings.clone(), 0.8);
        }
    }

    /// Begins a new page unless this height fits. A part that is higher than a quarter of a page may be split instead.
    fn make_room(&mut self, height: f32) {
        if self.y + height.min(PAGE_HEIGHT / 4.0) > BOTTOM {
            self.finished.push(std::mem::take(&mut self.page));
            self.begin_page();
        }
    }

    fn row(&mut self, blocks: &[Block]) {
        self.make_room(height(blocks));
        for (n, size) in sizes(blocks).enumerate() {
            self.make_room(size);
            place(&mut self.page, blocks, n, self.y + size);
            self.y += size * LEADING;
        }
    }

    fn block(&mut self, edge: Edge, width: f32, texts: &[(&str, Style)]) -> Result<Block, Error> {
        let mut lines = Vec::new();
        for (text, style) in texts {
            lines.extend(self.typeface.wrap(text, *style, width)?);
        }
        Ok(Block(edge, lines))
    }

    fn address(&mut self, x: f32, Address { label, name, lines }: &Address, style: Style) -> Result<Block, Error> {
        self.block(Edge::Left(x), HALF, &[(label, SMALL), (name, style), (&lines.join("\n"), BODY)])
    }

    /// The letterhead beside the title and facts, then the addresses.
    fn head(&mut self, letter: &Letter) -> Result<(), Error> {
        let top = self.y;
        if !letter.logo.is_empty() && matches!(self.typeface, Typeface::Installed(_)) {
            self.page.push(Mark::Logo { y: top });
            self.y += LOGO_HEIGHT + GAP / 2.0;
        }
        let sender = self.address(LEFT, &letter.sender, LARGE)?;
        self.row(&[sender]);
        let below_sender = std::mem::replace(&mut self.y, top - GAP / 2.0);
        let title = self.block(Edge::Left(MIDDLE), HALF, &[(&letter.title, TITLE)])?;
        self.row(&[title]);
        for Labelled { label, text } in filled(&letter.facts) {
            let label = self.block(Edge::Left(MIDDLE), LABEL_WIDTH, &[(label, BODY)])?;
            let text = self.block(Edge::Left(MIDDLE + LABEL_WIDTH), HALF - LABEL_WIDTH, &[(text, BOLD)])?;
            self.row(&[label, text]);
        }
        self.y = self.y.max(below_sender) + 2.0 * GAP;
        for pair in letter.addresses.chunks(2) {
            let blocks = pair.iter().zip([LEFT, MIDDLE]).map(|(address, x)| self.address(x, address, BOLD));
            let blocks = blocks.collect::<Result<Vec<_>, _>>()?;
            self.row(&blocks);
            self.y += 2.0 * GAP;
        }
        Ok(())
    }

    /// The heading and cells of column `at`, not yet in their place.
    fn column(&mut self, letter: &Letter, at: usize, width: f32) -> Result<Vec<Block>, Error> {
        let (Column::Wide(heading) | Column::Figure(heading)) = letter.columns[at];
        let mut blocks = vec![self.block(Edge::Left(LEFT), width, &[(heading, BOLD)])?];
        for Cell { text, note } in letter.rows.iter().map(|row| row.get(at).cloned().unwrap_or_default()) {
            blocks.push(self.block(Edge::Left(LEFT), width, &[(&text, BODY), (&note, SMALL)])?);
        }
        Ok(blocks)
    }

    /// The table's rows, the headings first. Figures are measured first, because the wide column gets the rest.
    fn table_rows(&mut self, letter: &Letter) -> Result<Vec<Vec<Block>>, Error> {
        let widest =
            |blocks: &[Block]| blocks.iter().flat_map(|block| &block.1).map(|line| line.width).fold(0.0, f32::max);
        let mut figures = Vec::new();
        for (at, column) in letter.columns.iter().enumerate() {
            figures
                .push(matches!(column, Column::Figure(_)).then(|| self.column(letter, at, FIGURE_WIDTH)).transpose()?);
        }
        let rest = (WIDTH - figures.iter().flatten().map(|blocks| widest(blocks) + GAP).sum::<f32>()).max(3.0 * GAP);
        let (mut rows, mut x) = (vec![Vec::new(); letter.rows.len() + 1], LEFT);
        for (at, measured) in figures.into_iter().enumerate() {
            let (width, edge, blocks) = match measured {
                Some(blocks) => (widest(&blocks), Edge::Right(x + widest(&blocks)), blocks),
                None => (rest, Edge::Left(x), self.column(letter, at, rest)?),
            };
            rows.iter_mut().zip(blocks).for_each(|(row, Block(_, lines))| row.push(Block(edge, lines)));
            x += width + GAP;
        }
        Ok(rows)
    }

    fn table(&mut self, letter: &Letter) -> Result<(), Error> {
        let mut totals = Vec::new();
        let count = filled(&letter.totals).count();
        for (n, Labelled { label, text }) in filled(&letter.totals).enumerate() {
            let style = if n + 1 == count { BOLD } else { BODY };
            let label = self.block(Edge::Right(RIGHT - HALF / 2.0 - GAP), WIDTH - HALF, &[(label, style)])?;
            totals.push([label, self.block(Edge::Right(RIGHT), HALF / 2.0, &[(text, style)])?]);
        }
        let rows = self.table_rows(letter)?;
        self.make_room(rows.iter().take(2).map(|row| height(row) + GAP).sum());
        self.header(&rows[0], 0.8);
        self.headings.clone_from(&rows[0]);
        for (n, row) in rows.iter().enumerate().skip(1) {
            let is_last = n + 1 == rows.len();
            // The totals never stand alone on a page.
            if is_last {
                self.make_room(height(row) + GAP + totals.iter().map(|total| height(total)).sum::<f32>());
            }
            self.row(row);
            self.rule(if is_last { 0.8 } else { 0.1 });
        }
        self.headings.clear();
        totals.iter().for_each(|total| self.row(total));
        Ok(())
    }
}

pub fn pages(letter: &Letter, typeface: &mut Typeface) -> Result<Vec<Page>, Error> {
    let banner = vec![Block(Edge::Left(LEFT), typeface.wrap(&letter.banner, LARGE, WIDTH)?)];
    let mut layout = Layout { typeface, finished: Vec::new(), page: Vec::new(), y: TOP, banner, headings: Vec::new() };
    layout.begin_page();
    layout.head(letter)?;
    layout.table(letter)?;
    for Labelled { label, text } in filled(&letter.notes) {
        let note = layout.block(Edge::Left(LEFT), WIDTH, &[(label, BOLD), (text, BODY)])?;
        layout.y += GAP;
        layout.row(&[note]);
    }
    let mut pages = std::mem::take(&mut layout.finished);
    pages.push(std::mem::take(&mut layout.page));
    let (count, footer) =
        (pages.len(), layout.block(Edge::Left(LEFT), WIDTH - LABEL_WIDTH, &[(&letter.footer, SMALL)])?);
    for (page, n) in pages.iter_mut().zip(1..) {
        let number = layout.block(Edge::Right(RIGHT), LABEL_WIDTH, &[(&format!("Page {n} of {count}"), SMALL)])?;
        let blocks = [footer.clone(), number];
        for (n, size) in sizes(&blocks).enumerate() {
            place(page, &blocks, n, BOTTOM + 2.0 * GAP + n as f32 * size * LEADING);
        }
    }
    Ok(pages)
}
