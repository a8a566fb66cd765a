//! CSV (RFC 4180): one posting per row, with every dimension. Text that a spreadsheet would treat as a formula is prefixed with `'`.

use stockmesh_service::text::csv_field;

use super::{ExportError, Pieces, ShowNotes, each_entry};
use crate::money::decimal;
use crate::store::Reader;

const HEADER: &str = "entry,line,entity,effective_date,posting_date,rule,source,destination,epoch,seq,part,description,\
account,currency,debit,credit,node,item,channel,order,jurisdiction,tax_rate_ppm,hash,late_for\r\n";

pub(super) fn write<F: FnMut(Vec<u8>) -> Result<(), ExportError>>(
    reader: &Reader,
    show: ShowNotes<'_>,
    entity: &str,
    pieces: &mut Pieces<F>,
) -> Result<(), ExportError> {
    pieces.push(HEADER)?;
    each_entry(reader, show, |entry| {
        if !entity.is_empty() && entry.entity != entity {
            return Ok(());
        }
        for (line, posting) in entry.postings.iter().enumerate() {
            let amount = decimal(posting.amount_minor.abs(), entry.currency);
            let (debit, credit) =
                if posting.amount_minor > 0 { (amount, String::new()) } else { (String::new(), amount) };
            let rate = (!posting.jurisdiction.is_empty()).then_some(posting.tax_rate_ppm);
            let row = [
                entry.number.to_string(),
                line.to_string(),
                entry.entity.clone(),
                entry.effective_date.to_string(),
                entry.posting_date.to_string(),
                entry.rule.clone(),
                entry.source.feed.participant.clone(),
                entry.source.feed.destination.clone(),
                entry.source.feed.epoch.to_string(),
                entry.source.seq.to_string(),
                entry.part.to_string(),
                entry.description.clone(),
                posting.account.clone(),
                entry.currency.to_string(),
                debit,
                credit,
                posting.node.clone(),
                posting.item.clone(),
                posting.channel.clone(),
                posting.order_id.clone(),
                posting.jurisdiction.clone(),
                rate.map(|ppm| ppm.to_string()).unwrap_or_default(),
                entry.hash.to_string(),
                entry.late_for.map(|day| day.to_string()).unwrap_or_default(),
            ];
            pieces.push(&row.map(|field| csv_field(&field)).join(","))?;
            pieces.push("\r\n")?;
        }
        Ok(())
    })
}
