// Package internal groups the steps of causewayctl's commands, one package for each command or group of commands.
//
// Its packages may import apis, config, controllers and federation. Flags and help texts stay in causewayctl.
package internal
