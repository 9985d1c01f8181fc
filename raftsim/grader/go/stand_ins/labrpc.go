// This file is used if the lab's labrpc package is missing.

package labrpc

type ClientEnd struct{ endname interface{} }

func (end *ClientEnd) Call(method string, args interface{}, reply interface{}) bool {
	return false
}
