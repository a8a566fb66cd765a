//! The words that label a bill's fields: in English, German, French, Dutch, Spanish, Italian, Portuguese, Polish, Czech, Swedish, Danish and
//! Norwegian. Case, accents, blanks and punctuation don't count, and the longest label wins.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use unicode_normalization::UnicodeNormalization;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Label {
    Title,
    CreditTitle,
    ProFormaTitle,
    BillNumber,
    CreditNumber,
    Number,
    BillDate,
    Date,
    DueDate,
    PurchaseOrder,
    Order,
    Net,
    Tax,
    Gross,
    Total,
    Payable,
    Discount,
    Deduction,
    SortCode,
    AccountNumber,
    /// Contains another label, and means something else.
    Other,
}

impl Label {
    /// Whether a word before it would change its meaning, as in "Delivery date".
    pub fn must_lead(self) -> bool {
        matches!(self, Self::Title | Self::CreditTitle | Self::ProFormaTitle | Self::Number | Self::Date | Self::Order)
    }
}

/// `#` stands for each of these.
const NUMBER: &str = "number,no,nr,n,num,id,nummer,numero,numer,cislo,c";
const MAX_LABEL_BYTES: usize = 32;

#[rustfmt::skip]
const WORDS: &[(Label, &str)] = &[
    (Label::Title, "invoice,tax invoice,vat invoice,sales invoice,commercial invoice,freight invoice,rechnung,facture,factuur,factura,fattura,\
        fatura,faktura,faktura vat,danovy doklad,faktura danovy doklad"),
    (Label::CreditTitle, "credit note,credit memo,credit invoice,gutschrift,stornorechnung,rechnungskorrektur,avoir,facture d avoir,note de credit,\
        creditnota,creditfactuur,nota de credito,factura rectificativa,nota di credito,faktura korygujaca,dobropis,kreditfaktura,kreditnota"),
    (Label::ProFormaTitle, "pro forma,pro forma invoice,pro forma rechnung,facture pro forma,pro forma factuur,factura pro forma,fattura pro forma,\
        faktura pro forma,zalohova faktura,quote,quotation,estimate,order confirmation,statement,statement of account,reminder,payment reminder,\
        angebot,auftragsbestatigung,mahnung,zahlungserinnerung,devis,offerte,presupuesto,preventivo"),
    (Label::BillNumber, "invoice #,tax invoice #,vat invoice #,inv no,invoice ref,invoice reference,bill #,document #,rechnung #,rechnungs #,beleg #,\
        facture #,# facture,# de facture,# de la facture,factuur #,factura #,# factura,# de factura,fattura #,# fattura,# documento,fatura #,\
        # da fatura,faktura #,faktura vat #,# faktury,danovy doklad #,faktura danovy doklad #"),
    (Label::CreditNumber, "credit note #,credit memo #,credit #,gutschrift #,gutschrifts #,avoir #,# d avoir,creditnota #,nota di credito #,\
        nota de credito #,kreditnota #"),
    (Label::Number, "number,no,nr,n,nummer,numero,numer,cislo"),
    (Label::BillDate, "invoice date,date of invoice,date of issue,issue date,issuing date,date issued,issued,bill date,billing date,document date,\
        credit note date,tax point,tax date,rechnungsdatum,belegdatum,ausstellungsdatum,date de facture,date de la facture,date facture,\
        date de facturation,date d emission,emise le,factuurdatum,fecha de factura,fecha factura,fecha de emision,fecha de expedicion,data fattura,\
        data documento,data di emissione,data de emissao,data wystawienia,datum vystaveni,fakturadatum,fakturadato"),
    (Label::Date, "date,dated,created,datum,fecha,data,dato"),
    (Label::DueDate, "due,due date,date due,due by,due on,payment due,payment due date,pay by,payable by,remit until,fallig,falligkeit,\
        falligkeitsdatum,zahlbar bis,zahlungsziel,netto bis,sie bis,echeance,date d echeance,date limite de paiement,date limite de reglement,\
        vervaldatum,vencimiento,fecha de vencimiento,scadenza,data scadenza,data di scadenza,vencimento,data de vencimento,termin platnosci,\
        termin zaplaty,splatnost,datum splatnosti,forfallodatum,forfallodag,forfaldsdato,forfallsdato"),
    (Label::PurchaseOrder, "purchase order,purchase order #,po #,your order,your order #,customer order #,customer po,your po,your ref,your reference,\
        ihre bestellung,ihre bestell #,ihre referenz,bon de commande,bon de commande #,votre commande,votre reference,uw referentie,uw order,\
        inkooporder,su pedido,orden de compra,vostro ordine,vs ordine,ert order #"),
    (Label::Order, "po,order,order #,order ref,order reference,bestellung,bestell #,auftrags #,commande,commande #,# de commande,# commande,bestel #,\
        pedido,# de pedido,ordine,ordine #,encomenda,zamowienie,# zamowienia,objednavka,# objednavky,ordre #"),
    (Label::Net, "net,subtotal,excl,excluding,ex vat,before tax,without tax,without vat,untaxed,taxable,goods total,total goods,netto,nettobetrag,\
        nettosumme,zwischensumme,exkl,ohne,ht,hors taxe,hors taxes,sous total,subtotaal,exclusief,ex btw,base imponible,neto,imponibile,subtotale,\
        bez dph,zaklad,mezisoucet,ekskl"),
    (Label::Tax, "vat,tax,taxes,gst,hst,ust,mwst,umsatzsteuer,mehrwertsteuer,steuerbetrag,tva,btw,iva,imposta,impuestos,podatek,dph,moms,mva"),
    (Label::Gross, "grand total,invoice total,total invoice,invoice amount,gross,total inc,total incl,total including,total with,brutto,bruttobetrag,\
        rechnungsbetrag,rechnungssumme,endbetrag,gesamtbetrag inkl,summe inkl,ttc,total facture,factuur totaal,factuurbedrag,totaal incl,\
        totaal inclusief,bedrag inclusief,total factura,totale fattura,totale documento,celkem s dph"),
    (Label::Total, "total,totals,gesamt,gesamtbetrag,gesamtsumme,summe,totaal,totaalbedrag,totale,razem,suma,ogolem,celkem,totalt,summa,i alt"),
    (Label::Payable, "amount due,balance due,total due,balance,payable,due payable,to pay,zahlbetrag,zu zahlen,a payer,net a payer,te betalen,a pagar,\
        da pagare,netto a pagare,do zaplaty,k uhrade,att betala,at betale,a betale"),
    (Label::Discount, "discount,rebate,rabatt,nachlass,skonto,remise,escompte,korting,descuento,sconto,desconto,rabat,sleva"),
    (Label::Deduction, "paid,prepaid,prepayment,deposit,payment received,payments received,credit applied,deduction,retention,withholding,set off,\
        contra,chargeback,anzahlung,bezahlt,einbehalt,acompte,deja paye,retenue,betaald,aanbetaling,anticipo,retencion,irpf,acconto,ritenuta,\
        zaliczka,zaplacono,zaloha"),
    (Label::SortCode, "sort code"),
    (Label::AccountNumber, "account #,account,acc #,a c #"),
    (Label::Other, "vat #,vat reg,vat registration,vat tin,tax #,ust id,ust id #,ust ident #,btw #,# tva,# de tva,partita iva,p iva,po box,order date,\
        original invoice #,previous balance,weight,gewicht,poids,total hours,total quantity,total qty,total items,total units,total pages,terms"),
];

static LABELS: LazyLock<BTreeMap<String, Label>> = LazyLock::new(|| {
    let patterns = WORDS.iter().flat_map(|(label, words)| words.split(',').map(move |pattern| (pattern, *label)));
    patterns
        .flat_map(|(pattern, label)| {
            NUMBER.split(',').map(move |word| (pattern.replace('#', word).replace(' ', ""), label))
        })
        .collect()
});

/// A label within a phrase.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LabelSpan {
    pub label: Label,
    /// No word precedes it.
    pub is_first: bool,
    /// Byte offset.
    pub end: usize,
}

/// The letters and digits of a text, in lower case and without accents.
pub(crate) fn fold(text: &str) -> String {
    let plain = |letter| match letter {
        'ł' => 'l',
        'ø' => 'o',
        other => other,
    };
    text.nfkd().filter(|letter| letter.is_alphanumeric()).flat_map(char::to_lowercase).map(plain).collect()
}

/// A run of letters, or of digits.
pub(crate) struct Token {
    pub folded: String,
    pub start: usize,
    pub end: usize,
}

pub(crate) fn tokens(text: &str) -> Vec<Token> {
    let letters: Vec<(usize, char)> = text.char_indices().collect();
    let class = |letter: char| (letter.is_alphabetic(), letter.is_numeric());
    let runs = letters.chunk_by(|a, b| class(a.1) == class(b.1)).filter(|run| run[0].1.is_alphanumeric());
    runs.map(|run| {
        let start = run[0].0;
        let end = start + run.iter().map(|(_, letter)| letter.len_utf8()).sum::<usize>();
        Token { folded: fold(&text[start..end]), start, end }
    })
    .collect()
}

pub(crate) fn find(text: &str) -> Vec<LabelSpan> {
    let (tokens, mut spans, mut at) = (tokens(text), Vec::new(), 0);
    while at < tokens.len() {
        let (mut key, mut longest, is_first) = (String::new(), None, at == 0);
        for (last, token) in tokens.iter().enumerate().skip(at) {
            key.push_str(&token.folded);
            if key.len() > MAX_LABEL_BYTES {
                break;
            }
            // As in "Invoice C-17" or "Your order PO12".
            let rest = text[token.end..].trim_start_matches(['-', '/', '_']);
            let begins_value = token.folded.len() <= 2 && rest.starts_with(|letter: char| letter.is_ascii_digit());
            if let Some(&label) = LABELS.get(&key).filter(|_| !begins_value && !text[token.end..].starts_with('_')) {
                (longest, at) = (Some(LabelSpan { label, is_first, end: token.end }), last);
            }
        }
        spans.extend(longest);
        at += 1;
    }
    spans
}
