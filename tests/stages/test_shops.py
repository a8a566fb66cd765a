"""Stages of web shops and marketplaces."""

from tests.stages.build import SIM, STOCKMESH, in_browser, scenario
from tests.stages.shell import CACHE, need_browser, need_copy, need_postgres, run, tool

MEDUSA, SHOPIFY = CACHE / "medusa", CACHE / "shopify"


def stage_shop() -> None:
    need_postgres()
    need_browser()
    scenario("shops.medusa", SIM, "--shop", MEDUSA, "--short")
    scenario("shops.medusa", SIM, "--shop", MEDUSA, "--catalog")


def stage_shopify() -> None:
    run("node", "tests/doubles/shopify/check.mjs", SHOPIFY)
    scenario("shops.shopify", SIM, "--tools", SHOPIFY, "discounts_and_taxes", "shop_takes_return")


def stage_shopify_full() -> None:
    need_browser()
    need_postgres()
    scenario("shops.shopify", SIM, "--tools", SHOPIFY)
    scenario("shops.shopify_pages", SIM, "--tools", SHOPIFY)
    scenario("shops.shopify_rush", SIM, "--tools", SHOPIFY, "--shop", MEDUSA, "--items", "3", "--pause", "6")


def stage_woocommerce() -> None:
    scenario("shops.woocommerce", SIM, "--short")


def stage_woocommerce_full() -> None:
    scenario("shops.woocommerce", SIM)


def stage_amazon() -> None:
    scenario("shops.amazon", SIM, "--short")


def stage_amazon_full() -> None:
    scenario("shops.amazon", SIM)


def stage_amazon_fba() -> None:
    in_browser("shops.amazon_fba", STOCKMESH)


def stage_amazon_models() -> None:
    """Amazon's packages hold generated code, but not the models."""
    models = need_copy("STOCKMESH_AMAZON_MODELS", "Amazon's models")
    venv = tool("pip", "jsonschema>=4,<5")
    scenario("shops.amazon", SIM, "--models", models, venv=venv)
    need_browser()
    scenario("shops.amazon_fba", STOCKMESH, venv=venv)


def stage_connectors() -> None:
    need_postgres()
    scenario("shops.connectors", SIM, "--tools", CACHE)
