//! gRPC methods with which operators manage accounts.

use kit::grpc::{Context, Reply, cut_page, paging, refused, reply};
use kit::keys::{hex, random};
use kit::store::audit;
use stockmesh_desk_core::accounts::{check_badge_code, check_name, check_password, check_pin, roles};
use stockmesh_proto::desk::v1::account_service_server::AccountService;
use stockmesh_proto::desk::v1::{
    Account, ChangeAccountRequest, ChangeAccountResponse, CreateAccountRequest, CreateAccountResponse,
    GiveBadgeRequest, GiveBadgeResponse, ListAccountsRequest, ListAccountsResponse, ListActionsRequest,
    ListActionsResponse, LoggedAction, TakeBadgeRequest, TakeBadgeResponse,
};
use stockmesh_service::access::secret::{Costs, code_hash, hash, plain_code};
use stockmesh_service::clock::now_ms;
use stockmesh_service::status::internal;
use stockmesh_types::{Reason, Reject};
use tonic::{Request, Status};

use super::badges::{self, HashedPin};
use super::revoked::{self, Revocation, record};
use super::sessions::hash_random;
use super::tables::{self, AccountRow};

/// Kind of the list's page tokens.
const ACTIONS: &str = "desk-actions";

pub struct Accounts(pub Context);

fn message(kept: AccountRow, has_badge: bool) -> Account {
    let AccountRow { name, system, roles, salt: _, secret, closed, created_ms } = kept;
    let roles = roles.iter().map(ToString::to_string).collect();
    let has_password = !system && !secret.is_empty();
    Account { name, system, roles, closed, created_time_ms: created_ms, has_badge, has_password }
}

fn unknown(name: &str) -> Reject {
    Reject::new(Reason::UnknownDeskAccount, format!("no account is called {name:?}")).field("name")
}

/// Salt and hash of a password, made on a thread of its own.
async fn hashed(password: String) -> Result<(Vec<u8>, Vec<u8>), Status> {
    let work = tokio::task::spawn_blocking(move || {
        let salt = random::<16>().map_err(|error| internal(&error))?;
        let hashed = hash(&password, &salt, Costs::USUAL).map_err(|error| internal(&error))?;
        Ok((salt.to_vec(), hashed.to_vec()))
    });
    work.await.map_err(|error| internal(&error))?
}

impl AccountService for Accounts {
    async fn create_account(&self, request: Request<CreateAccountRequest>) -> Reply<CreateAccountResponse> {
        let by = self.0.by(&request)?;
        let CreateAccountRequest { name, system, roles: words, password, without_password } = request.into_inner();
        check_name(&name).map_err(refused)?;
        let roles = roles(&words).map_err(refused)?;
        if roles.is_empty() {
            let message = "an account without a role may do nothing: name one";
            return Err(refused(Reject::new(Reason::MissingField, message).field("roles")));
        }
        let (key, (salt, secret)) = if system {
            let key = hex(&random::<32>().map_err(|error| internal(&error))?);
            let secret = hash_random(&key);
            (key, (Vec::new(), secret))
        } else if without_password && password.is_empty() {
            // No password has an empty hash.
            (String::new(), (Vec::new(), Vec::new()))
        } else {
            check_password(&name, &password).map_err(refused)?;
            (String::new(), hashed(password).await?)
        };
        let kept = AccountRow { name, system, roles, salt, secret, closed: false, created_ms: now_ms() };
        let work = self.0.write(move |connection, _| {
            if tables::account(connection, &kept.name)?.is_some() {
                let message = format!("there is an account {}: change it, or take another name", kept.name);
                return Err(Reject::new(Reason::AccountExists, message).field("name").into());
            }
            tables::put(connection, &kept)?;
            audit::record(connection, &by, "account.created", &kept.name)?;
            Ok(message(kept, false))
        });
        let account = work.await?;
        reply(CreateAccountResponse { account: Some(account), key })
    }

    async fn change_account(&self, request: Request<ChangeAccountRequest>) -> Reply<ChangeAccountResponse> {
        let by = self.0.by(&request)?;
        let ChangeAccountRequest { name, roles: words, password, closed } = request.into_inner();
        let roles = roles(&words).map_err(refused)?;
        let secret = if password.is_empty() {
            None
        } else {
            check_password(&name, &password).map_err(refused)?;
            Some(hashed(password).await?)
        };
        // An unset `closed` reads as false, so only a request that asks for nothing else reopens.
        let reopens = !closed && roles.is_empty() && secret.is_none();
        let list = revoked::list(&self.0.config);
        let work = self.0.write(move |connection, _| {
            let before = tables::account(connection, &name)?.ok_or_else(|| unknown(&name))?;
            let mut kept = before.clone();
            if let Some((salt, secret)) = secret {
                if kept.system {
                    let message = "a system has a key, and no password: make a new account for a new key";
                    return Err(Reject::new(Reason::InvalidValue, message).field("password").into());
                }
                (kept.salt, kept.secret) = (salt, secret);
            }
            if !roles.is_empty() {
                kept.roles = roles;
            }
            kept.closed = closed || (kept.closed && !reopens);
            tables::put(connection, &kept)?;
            audit::record(connection, &by, "account.changed", &name)?;
            let has_badge = badges::has(connection, &name)?;
            if has_badge {
                badges::changed(connection)?;
            }
            record(connection, &list, &by, &name, &Revocation::between(&before, &kept))?;
            Ok(message(kept, has_badge))
        });
        reply(ChangeAccountResponse { account: Some(work.await?) })
    }

    async fn list_accounts(&self, _: Request<ListAccountsRequest>) -> Reply<ListAccountsResponse> {
        let read = self.0.read(|connection, _| Ok((tables::accounts(connection)?, badges::holders(connection)?)));
        let (accounts, holders) = read.await?;
        let shown = |kept: AccountRow| {
            let has_badge = holders.contains(&kept.name);
            message(kept, has_badge)
        };
        reply(ListAccountsResponse { accounts: accounts.into_iter().map(shown).collect() })
    }

    async fn give_badge(&self, request: Request<GiveBadgeRequest>) -> Reply<GiveBadgeResponse> {
        let by = self.0.by(&request)?;
        let GiveBadgeRequest { name, pin, code } = request.into_inner();
        check_pin(&pin).map_err(refused)?;
        if !code.is_empty() {
            check_badge_code(&plain_code(&code)).map_err(refused)?;
        }
        let drawn = badges::draw().map_err(|error| internal(&error))?;
        let (salt, pin) = hashed(pin).await?;
        let hashed = HashedPin { pin, salt, costs: Costs::USUAL };
        let work = self.0.write(move |connection, desk| {
            let account = tables::account(connection, &name)?.ok_or_else(|| unknown(&name))?;
            if account.system || account.closed {
                let message = format!("{name} is a system, or closed: badges are for people");
                return Err(Reject::new(Reason::InvalidValue, message).field("name").into());
            }
            audit::record(connection, &by, "badge.given", &name)?;
            let had_badge = badges::has(connection, &name)?;
            let code = if code.is_empty() && !had_badge { drawn } else { code };
            if code.is_empty() {
                badges::set_pin(connection, &name, &hashed)?;
            } else {
                badges::give(connection, &name, &code_hash(desk.keys.badges(), &code), &hashed)?;
            }
            if had_badge {
                record(connection, &revoked::list(&desk.config), &by, &name, &[Revocation::Badge])?;
            }
            Ok(code)
        });
        reply(GiveBadgeResponse { code: work.await? })
    }

    async fn take_badge(&self, request: Request<TakeBadgeRequest>) -> Reply<TakeBadgeResponse> {
        let by = self.0.by(&request)?;
        let (name, list) = (request.into_inner().name, revoked::list(&self.0.config));
        let work = self.0.write(move |connection, _| {
            tables::account(connection, &name)?.ok_or_else(|| unknown(&name))?;
            if badges::take_back(connection, &name)? {
                audit::record(connection, &by, "badge.taken", &name)?;
                record(connection, &list, &by, &name, &[Revocation::Badge])?;
            }
            Ok(())
        });
        work.await?;
        reply(TakeBadgeResponse {})
    }

    async fn list_actions(&self, request: Request<ListActionsRequest>) -> Reply<ListActionsResponse> {
        let ListActionsRequest { page_size: size, page_token } = request.into_inner();
        let (size, before) = paging::<u64>(ACTIONS, size, &page_token)?;
        let mut found = self.0.read(move |connection, _| Ok(audit::actions(connection, before, size + 1)?)).await?;
        let next_page_token = cut_page(ACTIONS, &mut found, size, |last| last.number);
        let logged = |action: audit::Action| {
            let audit::Action { number, time_ms, by, action, subject } = action;
            LoggedAction { number, time_ms, by, action, subject }
        };
        let actions = found.into_iter().map(logged).collect();
        reply(ListActionsResponse { actions, next_page_token })
    }
}
