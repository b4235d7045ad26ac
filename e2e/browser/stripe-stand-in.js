// Stands in for Stripe.js, with the part of its documented interface that the storefront uses. It rejects the calls that
// Stripe.js or the later confirm would reject. The test gives it `simulator`, which makes tokens and ends challenges.
window.Stripe = (publishableKey) => {
  const expect = (isTrue, text) => { if (!isTrue) throw new Error(`IntegrationError: ${text}`); };
  expect(publishableKey.startsWith("pk_"), "not a publishable key");
  const CARDS = { "4242424242424242": "pm_card_visa", "4000000000003220": "pm_card_threeDSecure2Required" };
  const number = Object.assign(document.createElement("input"), { ariaLabel: "Card number", style: "width: 100%; box-sizing: border-box" });
  let amount, isSubmitted = false;

  const elements = {
    create(type) {
      expect(type === "payment", `no element ${type}`);
      return { mount: (container) => container.append(number) };
    },
    update(options) { amount = options.amount; },
    async submit() {
      isSubmitted = number.value in CARDS;
      return isSubmitted ? {} : { error: { type: "validation_error", message: "Your card number is incomplete." } };
    },
  };

  return {
    elements(options) {
      expect(options.mode === "payment" && options.currency === "eur", "mode and a currency in lower case are required");
      expect(Number.isInteger(options.amount) && options.amount > 0, "amount must be a positive integer");
      expect(options.captureMethod === "manual" && `${options.paymentMethodTypes}` === "card", "the intent has other options");
      amount = options.amount;
      return elements;
    },
    async createConfirmationToken(options) {
      expect(options.elements === elements && isSubmitted, "elements.submit() must be called first");
      return { confirmationToken: { id: await simulator.token(CARDS[number.value], amount) } };
    },
    handleNextAction: ({ clientSecret }) => new Promise((resolve) => {
      const dialog = document.body.appendChild(document.createElement("dialog"));
      for (const [textContent, result] of [["Approve", "succeeded"], ["Reject", "failed"]]) {
        const onclick = async () => {
          await simulator.authenticate(clientSecret, result);
          dialog.remove();
          resolve(result === "failed" ? { error: { code: "payment_intent_authentication_failure" } } : { paymentIntent: {} });
        };
        dialog.append(Object.assign(document.createElement("button"), { textContent, onclick }));
      }
      dialog.showModal();
    }),
  };
};
