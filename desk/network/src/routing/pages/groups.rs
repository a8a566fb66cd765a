//! Groups of sites, which rules rank together: their list and their form.
//!
//! Must not know: the other pages.

use kit::web::request::{Form, Visitor, address};
use kit::web::{Editor, Field, Head, Icon, Reply, post_form, row};
use maud::html;
use stockmesh_proto::coordinator::v1::DistributionGroup;

use super::{
    SAVE, SAVE_EFFECT, SEEN, check_seen, form_link, form_of, gone, refused, saved, site_options, tabbed, ticks,
};
use crate::document::{is_group_used, is_same_title, new_name, shown};
use crate::routing::draft::{Draft, fingerprint};
use crate::routing::entries::invalid;
use crate::routing::words::some_of;
use crate::routing::{GROUP, GROUPS, READ, SET};

const LINE: &str = "Sites that rules rank together, such as a region.";
/// Empty for a new group.
const NAME: Field = Field::hidden("group");
const TITLE: Field = Field::text("title", "Name").max_length(60);
const SITE: &str = "site";

pub async fn list(visitor: Visitor) -> Reply {
    visitor.may(READ)?;
    let draft = Draft::load(&visitor).await?;
    let content = html! { div.card {
        @if draft.data.groups.is_empty() { div.body { p.quiet { "There are no groups yet." } } } @else { ul.rows.roomy.alone {
            @for group in &draft.data.groups {
                @let title = shown(&group.title, &group.name);
                @let remove = html! { button.bare.square aria-label={ "Remove " (title) } { (Icon::CROSS) } };
                (row(
                    form_link(&draft, &address(GROUP, &[(NAME.name, &group.name)]), &title),
                    some_of(group.nodes.iter().map(|node| draft.names.site(node)).collect()),
                    html! { @if draft.may_edit { (post_form(GROUPS, &[(NAME.name, &group.name)], remove)) } },
                ))
            }
        } }
    } };
    Ok(tabbed(&visitor, &draft, LINE, html! { a.button.main href=(GROUP) { "Add a group" } }, content))
}

pub async fn remove(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, name) = (Draft::load(&visitor).await?, form.get(NAME.name));
    if is_group_used(&draft.data, name) {
        return Ok(visitor.finish(GROUPS, Err(invalid("a rule, a channel or a sourcing profile uses this group"))));
    }
    let mut data = draft.data.clone();
    data.groups.retain(|group| group.name != name);
    Ok(visitor.finish(GROUPS, draft.save(&visitor, data).await.map(|()| saved())))
}

fn page(visitor: &Visitor, draft: &Draft, editor: &Editor, form: &Form) -> Reply {
    let content = html! {
        (editor.field(&NAME)) (editor.field(&SEEN))
        div.card { div.body {
            div.narrow { (editor.field(&TITLE)) }
            fieldset { legend { "Sites" } (ticks(form, SITE, &site_options(&draft.names, form.all(SITE)))) }
        } }
        (editor.savebar(SAVE_EFFECT, SAVE))
    };
    let title = if editor.get(&NAME).is_empty() { "New group" } else { "Group" };
    Ok(visitor.page(Head::new(title), editor.form(GROUP, content)))
}

pub async fn show(visitor: Visitor) -> Reply {
    visitor.may(SET)?;
    let draft = Draft::load(&visitor).await?;
    let group = match visitor.query.get(NAME.name) {
        "" => DistributionGroup::default(),
        name => draft.data.groups.iter().find(|group| group.name == name).ok_or_else(gone)?.clone(),
    };
    let fields =
        [(SEEN.name, fingerprint(&group)), (TITLE.name, shown(&group.title, &group.name)), (NAME.name, group.name)];
    let form = form_of(fields.into_iter().chain(group.nodes.into_iter().map(|node| (SITE, node))));
    page(&visitor, &draft, &Editor::submitted(&visitor.locale, &form), &form)
}

pub async fn save(visitor: Visitor, form: Form) -> Reply {
    visitor.may(SET)?;
    let (draft, editor) = (Draft::load(&visitor).await?, Editor::submitted(&visitor.locale, &form));
    let old = draft.data.groups.iter().position(|group| group.name == editor.get(&NAME));
    let now = fingerprint(old.map_or(&DistributionGroup::default(), |at| &draft.data.groups[at]));
    let outcome = async {
        let (title, nodes) = (editor.text(&TITLE)?, form.all(SITE).map(str::to_owned).collect::<Vec<_>>());
        check_seen(&editor, &now)?;
        let mut data = draft.data.clone();
        let name = old.map(|at| data.groups.remove(at).name);
        if data.groups.iter().any(|group| is_same_title(&shown(&group.title, &group.name), &title)) {
            return Err(editor.blame(&TITLE, invalid("another group has this name")));
        }
        if nodes.is_empty() {
            return Err(invalid("tick at least one site"));
        }
        let name = name.unwrap_or_else(|| new_name(&title, |name| data.groups.iter().any(|group| group.name == name)));
        data.groups.insert(old.unwrap_or(data.groups.len()), DistributionGroup { name, nodes, title });
        draft.save(&visitor, data).await
    };
    match outcome.await {
        Ok(()) => Ok(visitor.finish(GROUPS, Ok(saved()))),
        Err(reject) => page(&visitor, &draft, &refused(editor, reject, now), &form),
    }
}
