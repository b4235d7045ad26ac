// Takes the card with Stripe's Payment Element, and lets Stripe.js run its 3-D Secure challenge.
// `make lint` checks this file against the types of @stripe/stripe-js.

// The release of Stripe.js that belongs to payment-service's version of the API.
const SCRIPT = "https://js.stripe.com/dahlia/stripe.js";

/** @param {string} publishableKey */
export async function connect(publishableKey) {
  await new Promise((onload, reject) => {
    const onerror = () => reject(new Error("The card form could not be loaded. Reload the page."));
    document.head.append(Object.assign(document.createElement("script"), { src: SCRIPT, onload, onerror }));
  });
  const stripe = /** @type {import("@stripe/stripe-js").StripeConstructor} */ (window.Stripe)(publishableKey);

  return {
    /**
     * Shows the card form in `container`.
     * @param {HTMLElement} container
     * @param {string} currency
     * @param {number} amount in minor units
     */
    mount(container, currency, amount) {
      // These must match the intent that Tercet creates: it takes only cards, and holds the money before it captures.
      const elements = stripe.elements({
        mode: "payment",
        amount,
        currency: currency.toLowerCase(),
        paymentMethodTypes: ["card"],
        captureMethod: "manual",
      });
      elements.create("payment").mount(container);
      return {
        /** Wallets show the amount to the customer. @param {number} amount */
        setAmount: (amount) => elements.update({ amount }),

        /** The order's `paymentMethod`. Throws what the customer must correct. */
        async token() {
          const submitted = await elements.submit();
          if (submitted.error) throw submitted.error;
          const created = await stripe.createConfirmationToken({ elements });
          if (created.error) throw created.error;
          return created.confirmationToken.id;
        },
      };
    },

    /**
     * Shows the bank's dialog until the customer has answered. The order says what came of it.
     * @param {string} clientSecret
     */
    authenticate: (clientSecret) => stripe.handleNextAction({ clientSecret }),
  };
}
