// go-redis through Sentinels. writer.mjs describes the output.
package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"gopkg.in/redis.v5"
)

func main() {
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    "mymaster",
		SentinelAddrs: strings.Split(os.Args[2], ","),
	})
	for number := 0; ; number++ {
		if err := client.SAdd(os.Args[1], number).Err(); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("ack", number)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
