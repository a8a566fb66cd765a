//! Apache Parquet: one posting per row, with every dimension, for data frames and warehouses.

use std::fs::File;
use std::sync::Arc;

use parquet::basic::Compression;
use parquet::data_type::{ByteArray, ByteArrayType, DataType, Int32Type, Int64Type};
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::parser::parse_message_type;
use stockmesh_finance_core::Entry;
use stockmesh_types::BusinessDate;

use super::{ExportError, ShowNotes, each_entry};
use crate::store::Reader;

/// Columns, in the order in which [`Columns::write`] writes them. Amounts are minor units: `currency_digits` says how many digits
/// follow the decimal point.
const SCHEMA: &str = "
message posting {
  REQUIRED INT64 entry;
  REQUIRED INT64 source_seq;
  REQUIRED INT64 amount_minor;
  REQUIRED INT32 line;
  REQUIRED INT32 effective_date (DATE);
  REQUIRED INT32 posting_date (DATE);
  REQUIRED INT32 currency_digits;
  REQUIRED INT32 tax_rate_ppm;
  REQUIRED BYTE_ARRAY entity (UTF8);
  REQUIRED BYTE_ARRAY currency (UTF8);
  REQUIRED BYTE_ARRAY rule (UTF8);
  REQUIRED BYTE_ARRAY source (UTF8);
  REQUIRED BYTE_ARRAY description (UTF8);
  REQUIRED BYTE_ARRAY account (UTF8);
  REQUIRED BYTE_ARRAY node (UTF8);
  REQUIRED BYTE_ARRAY item (UTF8);
  REQUIRED BYTE_ARRAY channel (UTF8);
  REQUIRED BYTE_ARRAY order_id (UTF8);
  REQUIRED BYTE_ARRAY jurisdiction (UTF8);
  REQUIRED BYTE_ARRAY late_for (UTF8);
}";

/// Postings per row group: about 20 MB in memory.
const GROUP: usize = 50_000;

impl From<ParquetError> for ExportError {
    fn from(error: ParquetError) -> Self {
        Self::Io(std::io::Error::other(error))
    }
}

/// Values of a row group, column by column.
#[derive(Default)]
struct Columns {
    longs: [Vec<i64>; 3],
    integers: [Vec<i32>; 5],
    texts: [Vec<ByteArray>; 12],
}

fn date(day: BusinessDate) -> i32 {
    // Dates are of the years 1900 to 9998.
    i32::try_from(day.days()).unwrap_or(i32::MAX)
}

fn integer(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

impl Columns {
    fn push(&mut self, entry: &Entry) {
        let long = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
        let late_for = entry.late_for.map(|day| day.to_string()).unwrap_or_default();
        for (line, posting) in (0..).zip(&entry.postings) {
            let longs = [long(entry.number), long(entry.source.seq), posting.amount_minor];
            let integers = [
                line,
                date(entry.effective_date),
                date(entry.posting_date),
                integer(entry.currency.exponent()),
                integer(posting.tax_rate_ppm),
            ];
            let texts: [&str; 12] = [
                &entry.entity,
                entry.currency.code(),
                &entry.rule,
                &entry.source.feed.participant,
                &entry.description,
                &posting.account,
                &posting.node,
                &posting.item,
                &posting.channel,
                &posting.order_id,
                &posting.jurisdiction,
                &late_for,
            ];
            self.longs.iter_mut().zip(longs).for_each(|(column, value)| column.push(value));
            self.integers.iter_mut().zip(integers).for_each(|(column, value)| column.push(value));
            self.texts.iter_mut().zip(texts).for_each(|(column, value)| column.push(value.into()));
        }
    }

    fn len(&self) -> usize {
        self.longs[0].len()
    }

    /// Writes the collected values as a row group, and clears them.
    fn write(&mut self, writer: &mut SerializedFileWriter<File>) -> Result<(), ParquetError> {
        let mut group = writer.next_row_group()?;
        let Self { longs, integers, texts } = std::mem::take(self);
        longs.iter().try_for_each(|values| column::<Int64Type>(&mut group, values))?;
        integers.iter().try_for_each(|values| column::<Int32Type>(&mut group, values))?;
        texts.iter().try_for_each(|values| column::<ByteArrayType>(&mut group, values))?;
        group.close()?;
        Ok(())
    }
}

/// Writes the next column of a row group.
fn column<T: DataType>(group: &mut SerializedRowGroupWriter<'_, File>, values: &[T::T]) -> Result<(), ParquetError> {
    let missing = || ParquetError::General("the schema has fewer columns than are written".to_owned());
    let mut column = group.next_column()?.ok_or_else(missing)?;
    column.typed::<T>().write_batch(values, None, None)?;
    column.close()
}

/// Writes the postings of an entity, or of all when it is empty, to a file.
pub(super) fn write(reader: &Reader, show: ShowNotes<'_>, entity: &str, file: File) -> Result<(), ExportError> {
    let schema = Arc::new(parse_message_type(SCHEMA)?);
    let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
    let mut writer = SerializedFileWriter::new(file, schema, Arc::new(properties))?;
    let mut columns = Columns::default();
    each_entry(reader, show, |entry| {
        if entity.is_empty() || entry.entity == entity {
            columns.push(entry);
            if columns.len() >= GROUP {
                columns.write(&mut writer)?;
            }
        }
        Ok(())
    })?;
    if columns.len() > 0 {
        columns.write(&mut writer)?;
    }
    writer.close()?;
    Ok(())
}
