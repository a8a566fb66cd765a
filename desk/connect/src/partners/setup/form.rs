//! The form that adds a partner, or changes one.

use desk_supply::suppliers;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice};
use maud::html;
use stockmesh_formats::x12::Address;
use stockmesh_proto::common::v1::NodeKind;
use stockmesh_types::{Reject, invalid};

use super::actions::{self, ACCESSES, FORMATS};
use super::{CHANGE, FORM, address_of};
use crate::partners::stored::{Access, Account, Details, Phase, SetupConfig, slug};

const REVISION: Field = Field::hidden("revision");
const NAME: Field = Field::text("name", "Name").max_length(40).hint("Such as Northpoint. It can't be changed later.");
const NODE_ADDRESS: Field = Field::text("node_address", "Address of the site's service")
    .optional()
    .hint("Such as warehouse.example:7201. Not needed for a site on this machine that you added under Set-up.");
const MINUTES: Field = Field::number("acknowledge_minutes", "Minutes to acknowledge a shipping order", 0, 10_080)
    .hint("After this time, it is a case on Today. 0: they send no acknowledgements.");
const PARTIAL: Field = Field::checkbox("partial_stock", "Their stock reports list only some items");
const FORMAT: Field = Field::choice("format", "Format of purchase orders", FORMATS);
const US: Field = Field::text("us", "Your X12 ID").hint("As agreed, such as ZZ:EXAMPLESHOP.");
const THEM: Field = Field::text("them", "Their X12 ID").hint("Such as ZZ:NORTHPOINT.");
const TEST: Field = Field::checkbox("test", "Mark X12 files as tests");
const HOST: Field = Field::text("host", "Server").hint("Such as sftp.northpoint.example.");
const PORT: Field = Field::number("port", "Port", 1, 65_535);
const USER: Field = Field::text("user", "User name").autocomplete("off");
const PASSWORD: Field = Field::password("password", "Password")
    .optional()
    .autocomplete("new-password")
    .hint("Stored encrypted, and never shown again. Empty keeps the saved one.");
const FOLDER: Field = Field::text("folder", "Files from them").hint("A folder on their server, such as /outbox.");
const OUT: Field = Field::text("out", "Files to them").hint("Another, such as /inbox.");

/// The partner that the address names, or a new one, and what may be chosen for it.
struct Subject {
    account: Account,
    is_new: bool,
    is_warehouse: bool,
    has_local: bool,
    /// Ids and names of sites, or of suppliers.
    choices: Vec<(String, String)>,
}

impl Subject {
    async fn load(visitor: &Visitor) -> Result<Self, Reject> {
        let (desk, name) = (&visitor.desk, visitor.query.get("name"));
        let is_new = name.is_empty();
        let details = Details { port: 22, acknowledge_minutes: 120, format: "csv".into(), ..Details::default() };
        let account =
            if is_new { Account { details, ..Account::default() } } else { actions::find(desk, name).await? };
        let is_warehouse =
            if is_new { visitor.query.get("type") != "supplier" } else { !account.details.site.is_empty() };
        let choices = if is_warehouse {
            let sites = desk.sites.all().into_iter().filter(|site| {
                !site.is_retired && !matches!(site.kind, NodeKind::Store | NodeKind::MarketplaceWarehouse)
            });
            sites.map(|site| (site.id, site.name)).collect()
        } else {
            desk.readers.read(|connection| Ok(suppliers::choices(connection)?)).await?
        };
        let has_local = desk.config.get::<SetupConfig>().folder.is_some();
        Ok(Self { account, is_new, is_warehouse, has_local, choices })
    }

    fn options(&self) -> Vec<(&str, &str)> {
        [("", "Choose")].into_iter().chain(self.choices.iter().map(|(id, name)| (id.as_str(), name.as_str()))).collect()
    }

    fn owner<'a>(&self, options: &'a [(&'a str, &'a str)]) -> Field<'a> {
        let (name, label) = if self.is_warehouse { ("site", "Site that they run") } else { ("supplier", "Supplier") };
        Field::choice(name, label, options)
    }

    fn access(&self) -> Field<'static> {
        let hint = "Stockmesh makes the key, and shows you what to send them.";
        Field::choice("access", "Connection", if self.has_local { ACCESSES } else { &ACCESSES[..2] }).hint(hint)
    }

    fn page(&self, visitor: &Visitor, editor: &Editor) -> Reply {
        let Self { account, is_new, is_warehouse, has_local, choices } = self;
        let (word, title, none) = match is_warehouse {
            true => ("warehouse", "Add a warehouse", "Add a site for the warehouse under Set-up first."),
            false => ("supplier", "Add a supplier's folder", "Add and approve the supplier under Suppliers first."),
        };
        let head = Head::new(if *is_new { title.to_owned() } else { format!("Settings of {}", account.name) });
        if *is_new && choices.is_empty() {
            return Ok(visitor.page(head, notice(Tone::Neutral, none)));
        }
        let options = self.options();
        // The browser must not insist on fields that another choice leaves unused.
        let input = |field: Field<'_>, is_needed: bool| editor.field(&if is_needed { field } else { field.optional() });
        let partner = html! { div.body {
            @if *is_new { (editor.field(&NAME)) (editor.field(&self.owner(&options))) }
            @if !is_warehouse { (editor.field(&FORMAT)) }
            div.fields { (input(US, *is_warehouse)) (input(THEM, *is_warehouse)) }
            (editor.field(&TEST))
            @if *is_warehouse { (editor.field(&MINUTES)) (editor.field(&PARTIAL)) (editor.field(&NODE_ADDRESS)) }
        } };
        let folders = html! { div.body {
            (editor.field(&self.access()))
            @if *has_local { p.quiet { "Folders on this machine need none of the following: Stockmesh makes them." } }
            div.fields { (input(HOST, !has_local)) (input(PORT, !has_local)) }
            div.fields { (input(USER, !has_local)) (editor.field(&PASSWORD)) }
            div.fields { (input(FOLDER, !has_local)) (input(OUT, !has_local)) }
        } };
        let effect = match account.status.phase {
            Phase::Active => "The settings are checked, and apply at once. A new server or key pauses the partner.",
            Phase::Draft | Phase::Paused => "No file is exchanged until you start.",
        };
        let content = html! {
            (editor.field(&REVISION))
            div.split.even { (card("Partner", partner)) (card("Folders", folders)) }
            (editor.savebar(effect, if *is_new { "Save and continue" } else { "Save" }))
        };
        let here = address(FORM, &[if *is_new { ("type", word) } else { ("name", account.name.as_str()) }]);
        Ok(visitor.page(head, editor.form(&here, content)))
    }

    /// The name and the details as they were entered.
    fn read(&self, editor: &Editor) -> Result<(String, Details), Reject> {
        let line = |field: &Field<'_>| match editor.text(field)? {
            text if text.contains(char::is_control) => Err(invalid(field.name, "enter one line of text")),
            text => Ok(text),
        };
        let Account { mut name, details: Details { site, supplier, .. }, .. } = self.account.clone();
        let mut own = Details { site, supplier, ..Details::default() };
        if self.is_new {
            name = line(&NAME)?;
            if slug(&name).is_empty() {
                return Err(invalid("name", "a name needs a Latin letter or a digit"));
            }
            let chosen = editor.text(&self.owner(&self.options()))?;
            *(if self.is_warehouse { &mut own.site } else { &mut own.supplier }) = chosen;
        }
        if self.is_warehouse {
            own.acknowledge_minutes = editor.number(&MINUTES)?.try_into().unwrap_or(0);
            (own.partial_stock, own.node_address) = (editor.is_ticked(&PARTIAL), line(&NODE_ADDRESS)?);
            let is_address =
                |(host, port): (&str, &str)| is_host(host.trim_matches(['[', ']'])) && port.parse::<u16>().is_ok();
            if !own.node_address.is_empty() && !own.node_address.rsplit_once(':').is_some_and(is_address) {
                return Err(invalid(NODE_ADDRESS.name, "enter a name and a port, such as warehouse.example:7201"));
            }
        } else {
            own.format = editor.text(&FORMAT)?;
        }
        if self.is_warehouse || own.format == "x12" {
            (own.us, own.them, own.test) = (line(&US)?, line(&THEM)?, editor.is_ticked(&TEST));
            Address::parse(&own.us).map_err(|why| invalid(US.name, why))?;
            Address::parse(&own.them).map_err(|why| invalid(THEM.name, why))?;
        }
        own.access = match editor.text(&self.access())?.as_str() {
            "key" => Access::Key,
            "password" => Access::Password,
            _ => return Ok((name, Details { access: Access::Local, ..own })),
        };
        (own.host, own.port) = (line(&HOST)?.to_lowercase(), editor.number(&PORT)?.try_into().unwrap_or(0));
        if !is_host(&own.host) {
            return Err(invalid(HOST.name, "enter only the server's name or address, such as sftp.northpoint.example"));
        }
        (own.user, own.folder, own.out) = (line(&USER)?, line(&FOLDER)?, line(&OUT)?);
        if own.folder.trim_end_matches('/') == own.out.trim_end_matches('/') {
            return Err(invalid(OUT.name, "files to them need another folder than files from them"));
        }
        if own.access == Access::Key && !editor.text(&PASSWORD)?.is_empty() {
            return Err(invalid("access", "choose SFTP with a password, or leave the password empty"));
        }
        editor.text(&PASSWORD).map(|_| (name, own))
    }
}

fn is_host(text: &str) -> bool {
    let is_name = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    is_name || text.parse::<std::net::IpAddr>().is_ok()
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(CHANGE)?;
    let subject = Subject::load(&visitor).await?;
    let (own, tick) = (subject.account.details.clone(), |is_on| if is_on { "yes" } else { "" });
    let editor = Editor::new(&visitor.locale)
        .with(&REVISION, subject.account.revision.to_string())
        .with(&NODE_ADDRESS, own.node_address)
        .with(&MINUTES, own.acknowledge_minutes.to_string())
        .with(&PARTIAL, tick(own.partial_stock))
        .with(&FORMAT, own.format)
        .with(&US, own.us)
        .with(&THEM, own.them)
        .with(&TEST, tick(own.test))
        .with(&subject.access(), ACCESSES[own.access as usize].0)
        .with(&HOST, own.host)
        .with(&PORT, if own.port == 0 { 22 } else { own.port }.to_string())
        .with(&USER, own.user)
        .with(&FOLDER, own.folder)
        .with(&OUT, own.out);
    subject.page(&visitor, &editor)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(CHANGE)?;
    let (subject, editor) = (Subject::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let before = if subject.is_new { Account::default() } else { subject.account.clone() };
    let (phase, password) = (before.status.phase, form.get(PASSWORD.name));
    let saving = async {
        actions::check_seen(&before, form.number(REVISION.name))?;
        let entered = subject.read(&editor)?;
        actions::save(&visitor.client(), before, entered, password).await
    };
    match saving.await {
        Ok(after) => {
            let done = if after.status.phase == phase {
                "Saved."
            } else {
                "Saved. The partner is paused until you resume it."
            };
            return Ok(visitor.finish(&address_of(&after.name), Ok(Flash::done(done))));
        }
        Err(mut reject) => {
            if !password.is_empty() {
                reject.message = format!("{}. The password must be typed again", reject.message.trim_end_matches('.'));
            }
            editor.refuse(reject);
        }
    }
    subject.page(&visitor, &editor)
}
