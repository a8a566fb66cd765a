<?php

/**
 * Plugin Name: Stockmesh test shop
 * Description: What tests/scenarios/shops/woocommerce.py needs of a shop. It gives goods away: never install it in a real one.
 * Requires Plugins: woocommerce
 */

declare(strict_types=1);

namespace Stockmesh\TestShop;

use Automattic\WooCommerce\Internal\Admin\Schedulers\OrdersScheduler;

// A card that pays at once and can refund. It declines customers whose last name is "Declined".
add_filter('woocommerce_payment_gateways', fn (array $gateways): array => [...$gateways, new class extends \WC_Payment_Gateway {
    public function __construct()
    {
        [$this->id, $this->title, $this->method_title] = ['test_card', 'Test card', 'Test card'];
        $this->supports = ['products', 'refunds'];
    }

    public function process_payment($order_id): array
    {
        $order = wc_get_order($order_id);
        if ($order->get_billing_last_name() === 'Declined') {
            $order->update_status('failed');
            throw new \Exception('The card was declined.');
        }
        $order->payment_complete("card-$order_id");
        return ['result' => 'success', 'redirect' => $this->get_return_url($order)];
    }

    public function process_refund($order_id, $amount = null, $reason = ''): bool
    {
        return $amount > 0;
    }
}]);

// A billing company such as "2.50" or "-2.50" is a fee.
add_action('woocommerce_cart_calculate_fees', function (\WC_Cart $cart): void {
    $fee = WC()->customer->get_billing_company();
    if (is_numeric($fee)) {
        $cart->add_fee($fee > 0 ? 'Gift wrap' : 'Loyalty', (float) $fee, true);
    }
});

// This customer may buy while the desk is down.
add_filter('stockmesh_accept_when_unreachable', fn (bool $accepts, \WC_Order $order): bool => $order->get_billing_last_name() === 'Accepted', 10, 2);

// The classic checkout's form, whichever kind the shop's own page has.
add_action('wc_ajax_classic_form', fn () => print(do_shortcode('[woocommerce_checkout]')));

// What WooCommerce's API lacks: the time zone, and bringing the reports up to date without cron.
add_action('rest_api_init', fn () => register_rest_route('wc-test-shop/v1', '/control', [
    'methods' => 'POST',
    'permission_callback' => fn (): bool => current_user_can('manage_woocommerce'),
    'callback' => function (\WP_REST_Request $request): array {
        if ($request['time_zone']) {
            update_option('timezone_string', $request['time_zone']);
        }
        foreach ($request['report'] ?? [] as $id) {
            OrdersScheduler::import($id);
        }
        return [];
    },
]));
