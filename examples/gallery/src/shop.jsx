import { ParleyProvider, SupportWidget } from "@parleychat/react";
import "./shop.css";

const products = [
  { name: "Stoneware teapot", price: "€48", picture: "🫖" },
  { name: "Beeswax candle", price: "€14", picture: "🕯️" },
  { name: "Potted fig", price: "€32", picture: "🪴" },
  { name: "Willow basket", price: "€39", picture: "🧺" },
];

/** Any member can send any metadata, so only the shop's own messages become cards. */
function Shipment({ message, children }) {
  if (message.from !== "shop" || !message.metadata?.order) return children;
  return (
    <div className="shop-shipment">
      <small>Order {message.metadata.order}</small>
      <b>{message.text}</b>
      <ol>
        <li data-done>Packed</li>
        <li data-done>Shipped</li>
        <li>Delivered</li>
      </ol>
    </div>
  );
}

const components = {
  MessageContent: Shipment,
  Header: () => <p className="shop-hours">We answer from 9 to 6, usually within minutes.</p>,
  Empty: () => <p className="shop-welcome">Ask us about an order, a product or a return.</p>,
};
const features = { emojiPicker: false, forwarding: false, reactions: false, reporting: false, voiceMessages: false };

const find = async (client) => client.conversations().find((c) => c.peer?.user === "shop") ?? "";
const create = (client) => client.createDirect("shop");

export const Shop = (provider) => (
  <div className="shop">
    <h1>Harbour Goods</h1>
    <p>Things for the home, from small workshops.</p>
    <ul className="shop-products">
      {products.map(({ name, price, picture }) => (
        <li key={name}>
          <span aria-hidden="true">{picture}</span>
          <b>{name}</b>
          {price}
        </li>
      ))}
    </ul>
    <ParleyProvider {...provider} theme="light" components={components} features={features}>
      <SupportWidget className="shop-chat" title="Ask the shop" conversation={find} create={create} />
    </ParleyProvider>
  </div>
);
