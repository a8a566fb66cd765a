//! The macros behind the two tables of [`commands`](super::commands).

/// Turns each row `tag Name { fields }` into a variant of [`Answer`](crate::Answer) with its encoding: the tag, then the fields.
macro_rules! answers {
    ($(
        $(#[doc = $doc:literal])*
        $tag:literal $name:ident { $($(#[doc = $of_field:literal])* $field:ident: $type:ty,)* }
    )*) => {
        /// The result of a committed command. It is stored with the remembered request, so a repeat gets the same answer.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Answer {
            $($(#[doc = $doc])* $name { $($(#[doc = $of_field])* $field: $type,)* },)*
        }

        impl Answer {
            pub(crate) fn write(&self, to: &mut Writer) {
                match self {
                    $(Self::$name { $($field),* } => {
                        to.u8($tag);
                        $(Part::write($field, to);)*
                    })*
                }
            }

            /// Reads the fields that follow a tag.
            pub(crate) fn read(tag: u8, from: &mut Reader<'_>) -> Result<Self, Wrong> {
                Ok(match tag {
                    $($tag => Self::$name { $($field: Part::read(from)?),* },)*
                    other => return Err(format!("{other} is no answer")),
                })
            }

            fn look_up(&mut self, state: &State) -> Result<(), Reject> {
                match self {
                    $(Self::$name { $($field),* } => {
                        $(Part::show($field, state)?;)*
                    })*
                }
                Ok(())
            }
        }
    };
}

/// Generates the dispatch, feature levels and names of commands from rows `Kind level runs units handler`.
macro_rules! commands {
    ($($kind:ident $level:tt $runs:ident $units:ident $handler:ident)*) => {
        /// Names of all commands.
        pub const COMMANDS: &[&str] = &[$(stringify!($kind),)*];

        /// The name of a command.
        #[must_use]
        pub fn command_name(kind: &Kind) -> &'static str {
            match kind {
                $(Kind::$kind(_) => stringify!($kind),)*
            }
        }

        /// The feature level that a group must have before this command may be logged: replicas of earlier releases stop at
        /// a command that they don't know.
        #[must_use]
        pub fn required_feature_level(kind: &Kind) -> u32 {
            match kind {
                $(Kind::$kind(command) => commands!(@level command $level),)*
            }
        }

        /// Whether the decision behind a command gives away free units.
        pub(crate) fn takes_units(kind: &Kind) -> bool {
            match kind {
                $(Kind::$kind(_) => commands!(@units $units),)*
            }
        }

        impl Tx<'_> {
            pub(super) fn dispatch(&mut self, command: &Command, kind: &Kind) -> Result<Answer, Stop> {
                match kind {
                    $(Kind::$kind(of_kind) => self.$runs(command, |tx| tx.$handler(of_kind)),)*
                }
            }
        }
    };
    (@level $command:ident $level:literal) => {{
        let _ = $command;
        $level
    }};
    (@level $command:ident $of:ident) => { $of($command) };
    (@units takes) => { true };
    (@units leaves) => { false };
}

pub(super) use {answers, commands};
