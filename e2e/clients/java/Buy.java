import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.OrderServiceApi;
import org.openapitools.client.model.ErrorResponse;
import org.openapitools.client.model.Order;
import org.openapitools.client.model.OrderLine;
import org.openapitools.client.model.PlaceOrderRequest;

/** Buys a mug with the client that openapi-generator has generated. */
public final class Buy {
    public static void main(String[] arguments) throws Exception {
        OrderServiceApi api = new OrderServiceApi(new ApiClient().setBasePath(arguments[0]));
        PlaceOrderRequest request = new PlaceOrderRequest()
                .customerId("java")
                .currency("EUR")
                .paymentMethod("pm_card_visa")
                .addLinesItem(new OrderLine().sku("MUG-STONE").quantity("1"))
                .waitSeconds(8);
        Order order = api.placeOrder("java", request).getOrder();
        while (order.getState() == Order.StateEnum.STATE_PENDING) {
            order = api.getOrder(order.getOrderId(), 8).getOrder();
        }
        int events = api.watchOrder(order.getOrderId()).split("STATE_CONFIRMED").length - 1;
        try {
            api.getOrder("none", null);
        } catch (ApiException refusal) {
            String reason = ErrorResponse.fromJson(refusal.getResponseBody()).getError().getReason();
            System.out.println(order.getState() + " " + order.getTotalMinor() + " " + events + " " + reason);
        }
        // The client's idle threads would keep the program running for a minute.
        System.exit(0);
    }
}
