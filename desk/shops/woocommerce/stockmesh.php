<?php

/**
 * Plugin Name: Stockmesh
 * Description: Reserves an order's units in Stockmesh before the customer pays, so that no unit is sold twice.
 * Version: 1.0.0
 * Requires PHP: 8.0
 * Requires Plugins: woocommerce
 * WC tested up to: 11.0
 * License: Apache-2.0
 * Text Domain: stockmesh
 */

declare(strict_types=1);

namespace Stockmesh;

use Automattic\WooCommerce\StoreApi\Exceptions\RouteException;
use Automattic\WooCommerce\Utilities\FeaturesUtil;
use WC_Order;
use WC_Order_Item_Product;
use WC_Product;
use WP_Error;
use WP_REST_Request;

defined('ABSPATH') || exit;

const VERSION = '1.0.0';
const OPTION = 'stockmesh_connection';
/** The order's meta key that tells the desk which reservation the order takes over. */
const RESERVATION = '_stockmesh_reservation';
/** How long a customer waits for the desk. */
const TIMEOUT_SECONDS = 8.0;
/** A release may be lost: the desk ends an unclaimed reservation by itself. */
const RELEASE_TIMEOUT_SECONDS = 2.0;
const RETRY_MICROSECONDS = 400_000;

/** Its message is for the customer, and its code is the Store API's HTTP status. */
final class Refusal extends \Exception
{
}

/** One half of the connection, `url` or `secret`; empty while the plugin is off. */
function setting(string $name): string
{
    $connection = get_option(OPTION);
    return is_array($connection) && isset($connection[$name]) && is_string($connection[$name]) ? $connection[$name] : '';
}

/**
 * Sends a signed request to the desk.
 *
 * @param array<string, mixed> $fields
 * @return array{int, string} The HTTP status, 0 without an answer, and the same in words.
 */
function post(string $action, array $fields, float $timeout_seconds): array
{
    $body = (string) wp_json_encode(['time' => time()] + $fields);
    $signature = base64_encode(hash_hmac('sha256', $body, setting('secret'), true));
    // Not wp_safe_remote_post(), which refuses a desk on a private address or on its usual port.
    $answer = wp_remote_post(setting('url') . "/$action", [
        'body' => $body,
        'headers' => ['Content-Type' => 'application/json', 'X-WC-Webhook-Signature' => $signature],
        'timeout' => $timeout_seconds,
        'redirection' => 0,
    ]);
    if ($answer instanceof WP_Error) {
        return [0, $answer->get_error_message()];
    }
    $status = (int) wp_remote_retrieve_response_code($answer);
    return [$status, "HTTP status $status"];
}

/** @return list<array{id: int, sku: string, quantity: int}> The lines that can sell out. */
function lines(WC_Order $order): array
{
    $lines = [];
    foreach ($order->get_items() as $item) {
        $product = $item instanceof WC_Order_Item_Product ? $item->get_product() : null;
        if ($product instanceof WC_Product && $product->needs_shipping() && $product->managing_stock() && !$product->backorders_allowed()) {
            $lines[] = ['id' => $product->get_id(), 'sku' => $product->get_sku(), 'quantity' => (int) ceil($item->get_quantity())];
        }
    }
    return $lines;
}

/** @throws Refusal if the customer must not pay. */
function reserve(WC_Order $order): void
{
    // An earlier attempt may have had other lines, and must not compete with this one for the last unit.
    release($order);
    $lines = lines($order);
    if (setting('url') === '' || $lines === []) {
        return;
    }
    $name = "woo.{$order->get_id()}." . bin2hex(random_bytes(4));
    $is_shipped = $order->get_shipping_country() !== '';
    $request = [
        'reservation' => $name,
        'country' => $is_shipped ? $order->get_shipping_country() : $order->get_billing_country(),
        'postal_code' => $is_shipped ? $order->get_shipping_postcode() : $order->get_billing_postcode(),
        'lines' => $lines,
    ];
    $deadline = microtime(true) + TIMEOUT_SECONDS;
    while (true) {
        [$status, $error] = post('reserve', $request, max(1.0, $deadline - microtime(true)));
        $is_unreachable = $status === 0 || $status >= 500;
        if (!$is_unreachable || microtime(true) + 1.0 > $deadline) {
            break;
        }
        usleep(RETRY_MICROSECONDS);
    }
    if ($status === 200) {
        $order->update_meta_data(RESERVATION, $name);
        $order->save();
        return;
    }
    if ($status !== 409) {
        wc_get_logger()->error("Order {$order->get_id()} was not reserved: $error", ['source' => 'stockmesh']);
    }
    if ($is_unreachable) {
        // Perhaps only the answer was lost.
        post('release', ['reservation' => $name], RELEASE_TIMEOUT_SECONDS);
        if (apply_filters('stockmesh_accept_when_unreachable', false, $order)) {
            return;
        }
    }
    wc_release_stock_for_order($order);
    wc_release_coupons_for_order($order);
    throw $status === 409
        ? new Refusal(__('Sorry, some of these goods have just been sold. You have not been charged.', 'stockmesh'), 409)
        : new Refusal(__('We cannot take your order now. You have not been charged. Please try again in a few minutes.', 'stockmesh'), 503);
}

function release(WC_Order $order): void
{
    $name = $order->get_meta(RESERVATION);
    if (!is_string($name) || $name === '') {
        return;
    }
    if (setting('url') !== '') {
        post('release', ['reservation' => $name], RELEASE_TIMEOUT_SECONDS);
    }
    $order->delete_meta_data(RESERVATION);
    $order->save_meta_data();
}

function release_unpaid(int $order_id, string $from, string $to, WC_Order $order): void
{
    // Otherwise the desk has the order, and cancels it.
    $was_unpaid = in_array($from, ['checkout-draft', 'pending', 'on-hold'], true) && $order->get_date_paid() === null;
    if ($was_unpaid && in_array($to, ['failed', 'cancelled'], true)) {
        release($order);
    }
}

/** Also serves the Store API's payment of an existing order. */
function reserve_in_store_api(WC_Order $order): void
{
    try {
        reserve($order);
    } catch (Refusal $refusal) {
        $code = $refusal->getCode() === 409 ? 'stockmesh_sold_out' : 'stockmesh_unreachable';
        throw new RouteException($code, $refusal->getMessage(), (int) $refusal->getCode());
    }
}

/** The classic checkout shows any exception's message. */
function reserve_in_classic_checkout(int $order_id, mixed $posted, WC_Order $order): void
{
    reserve($order);
}

/** The classic page "Pay for order" catches nothing here, but takes no payment after an error notice. */
function reserve_on_pay_page(WC_Order $order): void
{
    try {
        reserve($order);
    } catch (Refusal $refusal) {
        wc_add_notice($refusal->getMessage(), 'error');
    }
}

/** @return array{version: string, url: string} */
function get_connection(): array
{
    return ['version' => VERSION, 'url' => setting('url')];
}

/** @return array{version: string, url: string, reachable: bool, error: string}|WP_Error */
function put_connection(WP_REST_Request $request): array|WP_Error
{
    [$url, $secret] = [$request->get_param('url'), $request->get_param('secret') ?? ''];
    if ($url === '') {
        delete_option(OPTION);
        return get_connection() + ['reachable' => false, 'error' => ''];
    }
    if (!is_string($url) || !preg_match('#^https?://\S+$#', $url) || !is_string($secret) || $secret === '') {
        return new WP_Error('stockmesh_invalid_connection', 'Give an HTTP or HTTPS url and a secret, or an empty url.', ['status' => 400]);
    }
    update_option(OPTION, ['url' => rtrim($url, '/'), 'secret' => $secret], false);
    [$status, $error] = post('ping', [], TIMEOUT_SECONDS);
    return get_connection() + ['reachable' => $status === 200, 'error' => $status === 200 ? '' : $error];
}

function register_routes(): void
{
    $is_allowed = fn (): bool => current_user_can('manage_woocommerce');
    // WooCommerce's keys are valid for every namespace that begins with "wc-".
    register_rest_route('wc-stockmesh/v1', '/connection', [
        ['methods' => 'GET', 'callback' => __NAMESPACE__ . '\get_connection', 'permission_callback' => $is_allowed],
        ['methods' => 'PUT', 'callback' => __NAMESPACE__ . '\put_connection', 'permission_callback' => $is_allowed],
    ]);
}

function declare_compatibility(): void
{
    FeaturesUtil::declare_compatibility('custom_order_tables', __FILE__);
    FeaturesUtil::declare_compatibility('cart_checkout_blocks', __FILE__);
}

add_action('before_woocommerce_init', __NAMESPACE__ . '\declare_compatibility');
add_action('rest_api_init', __NAMESPACE__ . '\register_routes');
// Before other plugins' handlers, since some of them begin the payment.
add_action('woocommerce_store_api_checkout_order_processed', __NAMESPACE__ . '\reserve_in_store_api', 1);
add_action('woocommerce_checkout_order_processed', __NAMESPACE__ . '\reserve_in_classic_checkout', 1, 3);
add_action('woocommerce_before_pay_action', __NAMESPACE__ . '\reserve_on_pay_page', 1);
add_action('woocommerce_order_status_changed', __NAMESPACE__ . '\release_unpaid', 10, 4);
