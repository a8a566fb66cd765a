//! Holds a program's rows against the contract: every argument must fill its field, and every view must render made-up answers of its type.
//!
//! Must not know: connections.

use prost_reflect::{Kind, Value as Field};
use serde_json::{Value, json};
use stockmesh_json::{MessageDescriptor, MessageType, read};
use stockmesh_service::output::OutputFormat;

use crate::Verbs;
use crate::record::{Scope, json_of, value_of};
use crate::request::{REQUEST_ID, converted, fields_along, place};
use crate::rows::{Argument, Row, fields};

/// Answers per view. Each has another choice of fields, so that both sides of conditions are reached.
const SAMPLES: u64 = 24;
/// Deepest nesting of a made-up answer.
const DEPTH: usize = 5;
/// Every argument takes one of these.
const TEXTS: [&str; 7] = ["1", "GBP", "GB", "1=1", "2026-01-31", "k1-1-0", "k1-1-0=1"];

impl Verbs {
    /// For a program's test.
    ///
    /// # Panics
    /// Lists the rows that name an unknown method, field or view, or whose expressions fail.
    pub fn check<C: clap::CommandFactory>(&'static self) {
        self.command::<C>().debug_assert();
        let mut faults = Vec::new();
        let mut note =
            |name: &str, checked: Result<(), String>| faults.extend(checked.err().map(|why| format!("{name}: {why}")));
        for (name, row) in &self.rows.verbs {
            let verb = name.split(" --").next().and_then(|verb| self.rows.verbs.get(verb));
            note(
                name,
                verb.ok_or_else(|| "its verb is missing".to_owned()).and_then(|verb| self.check_verb(verb, row)),
            );
        }
        for (name, view) in &self.rows.views {
            if let Some(message) = &view.message {
                note(
                    name,
                    self.message(message).and_then(|message| self.check_view(view, &message, &self.rows.args_of(view))),
                );
            }
        }
        for (name, formulas) in &self.rows.messages {
            let check = |message: MessageDescriptor| {
                if let Some(name) = formulas.keys().find(|name| message.get_field_by_name(name).is_some()) {
                    return Err(format!("{name} is a field already"));
                }
                (0..SAMPLES)
                    .try_for_each(|mut seed| json_of(&self.record(&sample(&message, DEPTH, &mut seed))).map(drop))
            };
            note(name, self.message(name).and_then(check));
        }
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    /// `row` is the verb itself, or one of its variants.
    fn check_verb(&'static self, verb: &'static Row, row: &'static Row) -> Result<(), String> {
        let (method, arguments) = (self.method(&row.method)?, self.rows.args_of(verb));
        let message = method.input();
        let has_id = arguments.iter().any(|argument| argument.id == REQUEST_ID);
        if message.get_field_by_name(REQUEST_ID).is_some() && !has_id {
            return Err("a repeat needs --request-id".to_owned());
        }
        if self.rows.chain(row).all(|row| row.columns.is_none()) {
            return Err("it has no columns".to_owned());
        }
        let mut args = given(&arguments, true);
        args["currency"] = "GBP".into();
        let scope = Scope::default().with(value_of(&args));
        let mut request = json!({});
        for (path, expression) in fields(&row.set) {
            place(&mut request, &fields_along(&message, &path)?, json_of(&scope.eval(&expression)?)?);
        }
        read(&message, &request).map_err(|reject| reject.to_string())?;
        for argument in &arguments {
            let Some(path) = &argument.field else { continue };
            let path = fields_along(&self.method(&verb.method)?.input(), path)?;
            let words = argument.value_name.filter(|name| name.contains('|')).map(|words| words.split('|').collect());
            let takes = |value: Value| converted(argument, &value, &scope, &path).map(drop);
            let taken = match words {
                Some(words) => takes(words),
                None if argument.value_name.is_none() => takes(true.into()),
                // An enum takes its values by number too.
                None => TEXTS.iter().fold(takes(1.into()), |taken, text| taken.or_else(|_| takes((*text).into()))),
            };
            taken.map_err(|why| format!("{}: {why}", argument.name()))?;
        }
        self.check_view(row, &method.output(), &arguments)
    }

    fn check_view(
        &'static self,
        row: &'static Row,
        message: &MessageDescriptor,
        arguments: &[Argument<'_>],
    ) -> Result<(), String> {
        for mut seed in 0..SAMPLES {
            let (args, answer) = (given(arguments, seed % 2 == 0), sample(message, DEPTH, &mut seed));
            self.render(row, &answer, &args, OutputFormat::Table)?;
            self.render(row, &answer, &args, OutputFormat::Json)?;
        }
        Ok(())
    }
}

/// Made-up arguments, with or without the optional ones.
fn given(arguments: &[Argument<'_>], has_optional: bool) -> Value {
    let value = |argument: &Argument<'_>| match (argument.value_name, has_optional || argument.is_required) {
        (None, is_given) => json!(is_given),
        (Some(_), is_given) if argument.is_repeated => json!(Vec::from_iter(is_given.then_some("1"))),
        (Some("DATE"), is_given) => json!(is_given.then_some("2026-01-31")),
        (Some(_), is_given) => json!(argument.default.or(is_given.then_some("1"))),
    };
    arguments.iter().map(|argument| (argument.id.clone(), value(argument))).collect()
}

/// A message in which about a third of the fields keep their default.
fn sample(descriptor: &MessageDescriptor, depth: usize, seed: &mut u64) -> MessageType {
    let mut message = MessageType::new(descriptor.clone());
    for field in descriptor.fields() {
        *seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let draw = (*seed >> 40) as u16;
        if draw.is_multiple_of(3) {
            continue;
        }
        let value = match field.kind() {
            Kind::Message(inner) if depth > 0 => Field::Message(sample(&inner, depth - 1, seed)),
            Kind::Enum(of) => Field::EnumNumber(i32::from(draw / 3) % i32::try_from(of.values().len()).unwrap_or(1)),
            Kind::String => Field::String("GBP".to_owned()),
            Kind::Bool => Field::Bool(true),
            Kind::Int32 | Kind::Sint32 => Field::I32(1),
            Kind::Uint32 => Field::U32(1),
            Kind::Int64 | Kind::Sint64 => Field::I64(i64::from(draw % 7) - 2),
            Kind::Uint64 | Kind::Fixed64 => Field::U64(1),
            _ => continue,
        };
        message.set_field(&field, if field.is_list() { Field::List(vec![value]) } else { value });
    }
    message
}
