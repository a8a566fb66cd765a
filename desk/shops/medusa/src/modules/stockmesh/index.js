const { Module } = require("@medusajs/framework/utils");
const Reservations = require("./service");

exports.default = Module("stockmesh", { service: Reservations });
