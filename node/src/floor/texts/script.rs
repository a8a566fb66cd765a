//! The JavaScript module of texts that scripts import, with every language.

use super::LANGUAGES;

/// Scripts take the language that the page names.
#[must_use]
pub fn module() -> String {
    let texts = |(name, text): (&str, &str)| (name.to_owned(), serde_json::Value::from(text));
    let of = |language: &&super::Texts| {
        let texts: serde_json::Map<_, _> = language.scripts().into_iter().map(texts).collect();
        (language.tag.to_owned(), serde_json::Value::Object(texts))
    };
    let all = serde_json::Value::Object(LANGUAGES.iter().map(of).collect());
    format!(
        "// Texts, made of the lists of the program.\nconst all = {all};\n\
         const texts = all[document.documentElement.lang] ?? all['{first}'];\n\
         export default (name, values = {{}}) => (texts[name] ?? name)\n\
         \x20 .replace(/\\{{(\\w+):([^/}}]*)\\/([^}}]*)\\}}/g, (_, key, one, more) => (Number(values[key]) === 1 ? one : more))\n\
         \x20 .replace(/\\{{(\\w+)\\}}/g, (_, key) => values[key] ?? '');\n",
        first = LANGUAGES[0].tag
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Names of texts that a script uses: `t('name'`, `button('name'`.
    fn used(script: &str) -> Vec<&str> {
        let named = ["t('", "button('"].into_iter().flat_map(|before| {
            script
                .match_indices(before)
                .filter(|(at, _)| !script[..*at].ends_with(|c: char| c.is_alphanumeric()))
                .filter_map(move |(at, _)| script[at + before.len()..].split_once('\''))
        });
        named.map(|(name, _)| name).collect()
    }

    #[test]
    fn scripts_use_texts_that_there_are() {
        let scripts = crate::floor::frame::statics::FILES.iter().map(|(.., content)| content.as_str());
        let known: Vec<&str> = LANGUAGES[0].scripts().into_iter().map(|(name, _)| name).collect();
        let used: Vec<&str> = scripts.flat_map(used).filter(|name| name.starts_with(char::is_alphabetic)).collect();
        assert!(used.len() > 40, "the scripts were read: {used:?}");
        let missing: Vec<_> = used.iter().filter(|name| !known.contains(name)).collect();
        assert!(missing.is_empty(), "{missing:?}");
        assert!(module().contains("\"take\":\"Take {n} from\"") && module().contains("\"de-DE\":{"));
    }
}
