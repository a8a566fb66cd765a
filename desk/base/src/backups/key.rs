//! The recovery key's page. An owner writes the key down, and types it back on a page that does not show it.

use kit::store::audit;
use kit::web::flash::Flash;
use kit::web::request::{Form, Visitor};
use kit::web::service_client::refusal;
use kit::web::{Editor, Field, Head, Reply, Tone, card, notice, post_form};
use maud::html;
use stockmesh_office_proto::v1::launcher_service_client::LauncherServiceClient;
use stockmesh_office_proto::v1::{ConfirmRecoveryKeyRequest, GetRecoveryKeyRequest};
use stockmesh_service::ask;
use stockmesh_types::{Reason, Reject};

use super::storage::require_owner;
use super::{pages, status};

pub const ADDRESS: &str = "/settings/backups/key";
const TITLE: &str = "Recovery key";
const LINE: &str = "Every backup is encrypted by this key. Once this machine is lost, nobody can restore without it.";
const KEY: Field =
    Field::text("key", "Recovery key").autocomplete("off").hint("From your copy. Capitals and hyphens don't matter.");

async fn page(visitor: &Visitor, editor: Editor) -> Reply {
    let Some(status) = status(&visitor.desk).await? else {
        return Ok(visitor.page(Head::new(TITLE).line(pages::BY_OPERATOR), html! {}));
    };
    let first = html! {
        div.body { p { "Keep it away from this machine and from the backups: on paper in a safe place, or in a password manager." } }
        footer { (post_form(ADDRESS, &[("do", "show")], html! { button { "Show the key" } })) }
    };
    let second = html! { div.body { (editor.field(&KEY)) } footer { button.main { "Confirm" } } };
    let main = html! { div.narrow.stack {
        @if status.key_confirmed { (notice(Tone::Info, "An owner has typed the key back. You can check your copy again at any time.")) }
        @if status.folder_has_passphrase || status.storage_has_passphrase {
            (notice(Tone::Care, "Some backups are encrypted by a passphrase of your own instead. Keep that too."))
        }
        (card("1. Write it down", first))
        (editor.form(ADDRESS, card("2. Type it back", second)))
    } };
    Ok(visitor.page(Head::new(TITLE).line(LINE), main))
}

pub async fn show(visitor: Visitor) -> Reply {
    require_owner(&visitor.client())?;
    page(&visitor, Editor::new(&visitor.locale)).await
}

async fn record(visitor: &Visitor, action: &'static str) -> Result<(), Reject> {
    let by = visitor.credentials.caller.principal().clone();
    visitor.desk.writer.run(move |connection| Ok(audit::record(connection, &by, action, "")?)).await
}

pub async fn submit(visitor: Visitor, form: Form) -> Reply {
    require_owner(&visitor.client())?;
    let launcher = crate::launcher::service(&visitor.desk);
    let launcher = launcher.ok_or_else(|| Reject::new(Reason::InvalidValue, pages::BY_OPERATOR))?;
    if form.get("do") == "show" {
        let answer = ask!(launcher, LauncherServiceClient, get_recovery_key, GetRecoveryKeyRequest {});
        let key = answer.map_err(|status| refusal(&status))?.key;
        record(&visitor, "backup.key_shown").await?;
        let shown = html! {
            div.body { div.field { label for="secret" { (TITLE) } input id="secret" value=(key) readonly autocomplete="off"; } }
            footer { a.button.main href=(ADDRESS) { "I have written it down" } }
        };
        return Ok(
            visitor.page(Head::new(TITLE).line(LINE), html! { div.narrow { (card("1. Write it down", shown)) } })
        );
    }
    let request = ConfirmRecoveryKeyRequest { key: form.get(KEY.name).to_owned() };
    let answer = ask!(launcher, LauncherServiceClient, confirm_recovery_key, request);
    if let Err(reject) = answer.map_err(|status| refusal(&status)) {
        let editor = Editor::submitted(&visitor.locale, &form);
        editor.refuse(reject);
        return page(&visitor, editor).await;
    }
    record(&visitor, "backup.key_confirmed").await?;
    Ok(visitor.finish(super::ADDRESS, Ok(Flash::done("Your copy of the recovery key is right"))))
}
